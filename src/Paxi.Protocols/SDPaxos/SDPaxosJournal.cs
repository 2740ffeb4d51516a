using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// The journal records of SDPaxos in addition to the log (<see cref="LogJournal"/>). See SDPaxosMessages.cs.
/// <code>
/// table 1   "view"                view u64, runs varint    the view promised, and how often the replica has entered it
/// table 1   "place"               witness report           the witness's position in the log, without commands
/// table 4   view, owner, index    batch                    a command that the witness holds
/// </code>
/// </summary>
internal static class SDPaxosJournal
{
    public const byte HeldTable = 4;

    private static readonly byte[] ViewKey = "view"u8.ToArray();
    private static readonly byte[] PlaceKey = "place"u8.ToArray();

    public static JournalWrite Promised(Ballot view, long runs)
    {
        var writer = new WireWriter(24);
        writer.Ballot(view);
        writer.VarInt(runs);
        return JournalWrite.Put(LogJournal.StateTable, ViewKey, writer.WrittenMemory);
    }

    public static (Ballot View, long Runs) ReadPromised(IJournalStore store)
    {
        var reader = new WireReader(Find(store, ViewKey));
        return reader.End ? default : (reader.Ballot(), reader.VarInt());
    }

    public static JournalWrite Place(WitnessReport place)
    {
        var writer = new WireWriter(96);
        SDPaxosWire.WriteWitnessReport(place, writer);
        return JournalWrite.Put(LogJournal.StateTable, PlaceKey, writer.WrittenMemory);
    }

    public static WitnessReport? ReadPlace(IJournalStore store)
    {
        var reader = new WireReader(Find(store, PlaceKey));
        return reader.End ? null : SDPaxosWire.ReadWitnessReport(ref reader);
    }

    public static JournalWrite Hold(Ballot view, HeldCommand held)
    {
        var writer = new WireWriter(held.Size);
        BatchWire.WriteBatch(held.Batch, writer);
        return JournalWrite.Put(HeldTable, KeyOf(view, held), writer.WrittenMemory);
    }

    public static JournalWrite Release(Ballot view, HeldCommand held) => JournalWrite.Delete(HeldTable, KeyOf(view, held));

    /// <summary>Reads the commands that the witness holds, sorted by index.</summary>
    public static IEnumerable<(Ballot View, HeldCommand Held)> ReadHeld(IJournalStore store) => store.Read(HeldTable)
        .Select(static pair =>
        {
            var key = new WireReader(pair.Key);
            var value = new WireReader(pair.Value);
            return (View: key.Ballot(), Held: new HeldCommand(key.Replica(), key.VarInt(), BatchWire.ReadBatch(ref value)));
        })
        .OrderBy(static found => found.Held.Index);

    private static ReadOnlyMemory<byte> KeyOf(Ballot view, HeldCommand held)
    {
        var writer = new WireWriter(24);
        writer.Ballot(view);
        writer.Replica(held.Owner);
        writer.VarInt(held.Index);
        return writer.WrittenMemory;
    }

    private static byte[]? Find(IJournalStore store, byte[] key) =>
        store.Read(LogJournal.StateTable, key).FirstOrDefault(pair => pair.Key.AsSpan().SequenceEqual(key)).Value;
}
