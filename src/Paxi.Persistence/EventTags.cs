using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Persistence;

/// <summary>
/// The tags of an <see cref="EventRecord"/>. They are a separate value, because the stored format of a record has no
/// field for them.
/// </summary>
/// <param name="Last">The sequence number of the last event.</param>
/// <param name="ByEvent">The tags of each event. They remain if the first events of the record are deleted.</param>
internal sealed record EventTags(long Last, string[][] ByEvent)
{
    public IEnumerable<string> Distinct => ByEvent.SelectMany(static tags => tags).Distinct();

    /// <exception cref="InvalidDataException">The value has another form.</exception>
    public static EventTags Decode(string key, ReadOnlyMemory<byte> value) =>
        StoredFormat.Decode(key, value, static (ref reader) =>
        {
            var (last, names) = (reader.VarInt(), new string[reader.Count(bytesEach: 1)]);
            foreach (ref var name in names.AsSpan())
            {
                name = StoredFormat.Unescape(reader.Text());
            }

            var byEvent = new string[reader.Count(bytesEach: 1)][];
            foreach (ref var tags in byEvent.AsSpan())
            {
                tags = new string[reader.Count(bytesEach: 1)];
                foreach (ref var tag in tags.AsSpan())
                {
                    var number = reader.VarUInt();
                    tag = number < (ulong)names.Length
                        ? names[number]
                        : throw new WireFormatException("an event has a tag that is not listed");
                }
            }

            return new EventTags(last, byEvent);
        });

    /// <summary>The tags of an event, or none if it belongs to another record.</summary>
    public string[] Of(long sequenceNr) =>
        Last - sequenceNr is >= 0 and var later && later < ByEvent.Length ? ByEvent[^(int)(later + 1)] : [];

    public ReadOnlyMemory<byte> Encode()
    {
        var (writer, names, numbers) = (new WireWriter(64), Distinct.ToArray(), new Dictionary<string, int>());
        writer.Byte(StoredFormat.Number);
        writer.VarInt(Last);
        writer.VarUInt((ulong)names.Length);
        foreach (var name in names)
        {
            numbers.Add(name, numbers.Count);
            writer.Text(SafeName.Escape(name));
        }

        writer.VarUInt((ulong)ByEvent.Length);
        foreach (var tags in ByEvent)
        {
            writer.VarUInt((ulong)tags.Length);
            foreach (var tag in tags)
            {
                writer.VarUInt((ulong)numbers[tag]);
            }
        }

        return writer.WrittenMemory;
    }
}
