using Akka.Actor;
using Akka.Persistence;
using Paxi.Actors.Wire;

namespace Paxi.Persistence;

/// <summary>The events of one <c>Persist</c> or <c>PersistAll</c>, which are stored as one value.</summary>
/// <param name="First">The sequence number of the first event. The others follow without gaps.</param>
/// <param name="Timestamp">The time of the write on the writer's clock, in UTC ticks.</param>
/// <param name="Events">Each event, with the manifest of its event adapter.</param>
internal sealed record EventRecord(
    long First, long Timestamp, string WriterGuid, (string Manifest, Payload Payload)[] Events)
{
    public long Last => First + Events.Length - 1;

    /// <exception cref="InvalidDataException">The value is not a record.</exception>
    public static EventRecord Decode(string key, ReadOnlyMemory<byte> value) =>
        StoredFormat.Decode(key, value, static (ref reader) =>
        {
            var record = new EventRecord(
                reader.VarInt(), reader.VarInt(), reader.Text(), new (string, Payload)[reader.Count(bytesEach: 4)]);
            for (var index = 0; index < record.Events.Length; index++)
            {
                record.Events[index] = (reader.Text(), Payload.Read(ref reader));
            }

            return record;
        });

    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new WireWriter(128 + Events.Sum(static one => one.Payload.Bytes.Length));
        writer.Byte(StoredFormat.Number);
        writer.VarInt(First);
        writer.VarInt(Timestamp);
        writer.Text(WriterGuid);
        writer.VarUInt((ulong)Events.Length);
        foreach (var (manifest, payload) in Events)
        {
            writer.Text(manifest);
            payload.Write(writer);
        }

        return writer.WrittenMemory;
    }

    /// <summary>The events between two sequence numbers, both inclusive. There may be none.</summary>
    public EventRecord Slice(long from, long to)
    {
        (from, to) = (Math.Max(from, First), Math.Min(to, Last));
        return (from, to) == (First, Last)
            ? this
            : this with { First = from, Events = from > to ? [] : Events[(int)(from - First)..^(int)(Last - to)] };
    }

    public Persistent Deserialize(int index, string persistenceId, ActorSystem system) => new(
        Events[index].Payload.Deserialize(system), First + index, persistenceId, Events[index].Manifest,
        isDeleted: false, ActorRefs.NoSender, WriterGuid, Timestamp);
}
