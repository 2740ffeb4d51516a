using System.Buffers.Binary;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The records of a WPaxos replica and their format.
/// <code>
/// table 1   object                         ballot u64                    the acceptor's highest promised ballot
/// table 2   length u32, object, slot u64   proposal                      the acceptor's vote in that slot
/// table 3   object                         slot u64, ballot u64, state   the learner's checkpoint: the object and its
///                                                                        sessions after that slot, and its ballot
/// table 4   (empty)                        epoch u64                     the last epoch in which the sync completed
/// tables 5, 6, 7 and 9 are described in SweepRecords.cs, table 8 in CommitJournal.cs, table 13 in
/// CountdownJournal.cs, table 14 in RangeJournal.cs, and the rest in JournalLogs.cs
/// </code>
/// The keys of table 2 use big-endian numbers, so that the votes of one object's log are adjacent and sorted by slot. A
/// vote is deleted only when its object's durable state covers it, so after a restart those states show which votes
/// were deleted.
/// <para>
/// A proposal and the header of a state may have a <see cref="Share"/>. Each new form has its own first byte:
/// </para>
/// <code>
/// 0                                               no share
/// 1 to 5    ID, places, command, states           a share of that ShareKind
/// 7         kind, ID, places, command, changes    from level 6: a hold or a commit with changes
/// 8, 9      ID, places, command, changes, drops   from level 7: a part or a cleanup
/// 10        receipts, and then one of the above   from level 7, in a header; each has an ID, a slot and places
/// </code>
/// </summary>
internal static class WPaxosJournal
{
    public const byte PromiseTable = 1;
    public const byte VoteTable = 2;
    public const byte StateTable = 3;
    public const byte SyncTable = 4;

    private const int NumberBytes = sizeof(ulong);

    private static readonly byte[] s_objectTables =
    [
        PromiseTable, VoteTable, StateTable, SyncTable,
        JournalLogs.VoteLogTable, JournalLogs.ExecutedLogTable, JournalLogs.ErasedTable,
    ];

    public static JournalWrite Promised(ObjectKey key, Ballot ballot)
    {
        var value = new byte[NumberBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(value, ballot.Packed);
        return JournalWrite.Put(PromiseTable, key.Bytes, value);
    }

    public static JournalWrite Synced(long epoch)
    {
        var value = new byte[NumberBytes];
        BinaryPrimitives.WriteInt64LittleEndian(value, epoch);
        return JournalWrite.Put(SyncTable, ReadOnlyMemory<byte>.Empty, value);
    }

    /// <summary>The last epoch in which the sync completed. The default is 1, which has nothing to copy.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static long ReadSynced(IJournalStore store) => store.Read(SyncTable).Select(static record =>
        record.Value.Length == NumberBytes
            ? BinaryPrimitives.ReadInt64LittleEndian(record.Value)
            : throw new JournalException(
                $"the epoch of the last sync in the journal has {record.Value.Length} bytes instead of {NumberBytes}"))
        .FirstOrDefault(1);

    public static JournalWrite Vote(Proposal proposal)
    {
        var form = proposal.Form;
        if (form.IsEmpty)
        {
            var writer = new WireWriter(proposal.Size);
            WPaxosWire.WriteProposal(proposal, writer);
            form = writer.WrittenMemory;
        }

        return JournalWrite.Put(VoteTable, VoteKey(proposal.Place.Object, proposal.Place.Slot), form);
    }

    public static JournalWrite DeleteVote(ObjectKey key, long slot) =>
        JournalWrite.Delete(VoteTable, VoteKey(key, slot));

    /// <summary>Deletes all votes in the object's log up to and including the slot.</summary>
    public static JournalWrite DeleteVotes(ObjectKey key, long slot) =>
        JournalWrite.DeleteRange(VoteTable, VoteKey(key, 0), VoteKey(key, slot + 1));

    /// <summary>Deletes all records of objects. Those of a custom state machine may begin with 0xFF.</summary>
    public static IEnumerable<JournalWrite> EraseAll(IJournalStore store) =>
        s_objectTables.Select(table => JournalWrite.DeleteRange(
            table, default,
            (byte[])[.. store.Read(table, new[] { byte.MaxValue }).LastOrDefault().Key ?? [], byte.MaxValue]));

    /// <summary>Creates a checkpoint of the object's current state.</summary>
    public static JournalWrite State(Place place, ObjectStates states, StateHeader header)
    {
        var writer = new WireWriter();
        writer.UInt64((ulong)place.Slot);
        writer.Ballot(place.Ballot);
        WPaxosWire.WriteWithHeader(place.Object, states, header, writer);
        return JournalWrite.Put(StateTable, place.Object.Bytes, writer.WrittenMemory);
    }

    /// <summary>Creates a checkpoint of an encoded state, with a header that has no share and no receipts.</summary>
    public static JournalWrite State(Place place, ReadOnlySpan<byte> state)
    {
        var writer = new WireWriter((2 * NumberBytes) + 1 + state.Length);
        writer.UInt64((ulong)place.Slot);
        writer.Ballot(place.Ballot);
        writer.Byte(0);
        writer.Raw(state);
        return JournalWrite.Put(StateTable, place.Object.Bytes, writer.WrittenMemory);
    }

    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<(ObjectKey Object, Ballot Ballot)> ReadPromises(IJournalStore store)
    {
        foreach (var (key, value) in store.Read(PromiseTable))
        {
            if (value.Length != NumberBytes)
            {
                throw new JournalException(
                    $"the promise for object {new ObjectKey(key)} in the journal has {value.Length} bytes "
                    + $"instead of {NumberBytes}");
            }

            yield return (new ObjectKey(key), Ballot.FromPacked(BinaryPrimitives.ReadUInt64LittleEndian(value)));
        }
    }

    /// <summary>Reads the votes of table 2 and of the vote log, grouped by object and sorted by slot.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<(Place Place, Proposal Proposal)> ReadVotes(IJournalStore store)
    {
        // The log is read first, because a cut moves votes from it to the table.
        var logged = JournalLogs.ReadVotes(store).SelectMany(static record => record.Items)
            .Select(static vote => (vote.Place, Proposal: vote)).ToList();
        var votes = ParseVotes(store.Read(VoteTable));
        return logged is [] ? votes : logged.Concat(votes)
            .OrderBy(static vote => (vote.Place.Object, vote.Place.Slot))
            .ThenByDescending(static vote => vote.Place.Ballot)
            .DistinctBy(static vote => (vote.Place.Object, vote.Place.Slot));
    }

    /// <summary>Reads one object's votes, sorted by slot. The vote log must be empty.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<(Place Place, Proposal Proposal)> ReadVotes(IJournalStore store, ObjectKey key) =>
        ParseVotes(store.ReadRange(VoteTable, VoteKey(key, 0), VoteKey(key, long.MaxValue), waits: true));

    private static IEnumerable<(Place Place, Proposal Proposal)> ParseVotes(
        IEnumerable<KeyValuePair<byte[], byte[]>> records)
    {
        foreach (var (key, value) in records)
        {
            var (name, slot) = ParseVoteKey(key);
            var proposal = ParseProposal(name, slot, value);
            yield return proposal.Place.Object == name && proposal.Place.Slot == slot
                ? (proposal.Place, proposal)
                : throw new JournalException(
                    $"the vote for slot {slot} of object {name} in the journal is for another place");
        }
    }

    /// <summary>Reads the checkpoints, in the format of <see cref="WPaxosWire.WriteWithHeader"/>.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<(Place Place, ReadOnlyMemory<byte> State)> ReadStates(
        IJournalStore store, ObjectKey first = default) => ParseStates(store.Read(StateTable, first.Bytes));

    /// <summary>Reads the slots that the durable states include. Each object's highest one is among them.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<Place> ReadDurableSlots(IJournalStore store)
    {
        // The log is read first, because the learner may be moving slots from it to the checkpoints.
        var logged = JournalLogs.ReadExecuted(store).SelectMany(static record => record.Items);
        return logged.Select(static slot => slot.Place).Concat(ReadStates(store).Select(static state => state.Place));
    }

    /// <summary>Reads one object's checkpoint; null if it has none.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static (Place Place, ReadOnlyMemory<byte> State)? FindState(IJournalStore store, ObjectKey key) =>
        ParseStates(store.ReadRange(StateTable, key.Bytes, (byte[])[.. key.Span, 0], waits: true)).ToList()
            is [var found] ? found : null;

    private static IEnumerable<(Place Place, ReadOnlyMemory<byte> State)> ParseStates(
        IEnumerable<KeyValuePair<byte[], byte[]>> records)
    {
        foreach (var (key, value) in records)
        {
            if (value.Length < 2 * NumberBytes)
            {
                throw new JournalException(
                    $"the checkpoint of object {new ObjectKey(key)} in the journal has {value.Length} bytes");
            }

            var slot = (long)BinaryPrimitives.ReadUInt64LittleEndian(value);
            var ballot = Ballot.FromPacked(BinaryPrimitives.ReadUInt64LittleEndian(value.AsSpan(NumberBytes)));
            yield return (new Place(new ObjectKey(key), ballot, slot), value.AsMemory(2 * NumberBytes));
        }
    }

    private static Proposal ParseProposal(ObjectKey name, long slot, byte[] value)
    {
        try
        {
            var reader = new WireReader(value);
            var proposal = WPaxosWire.ReadProposal(ref reader);
            return reader.End ? proposal : throw new WireFormatException($"{reader.Remaining} bytes too many");
        }
        catch (WireFormatException damage)
        {
            throw new JournalException(
                $"the vote for slot {slot} of object {name} in the journal cannot be read: {damage.Message}", damage);
        }
    }

    private static byte[] VoteKey(ObjectKey name, long slot)
    {
        var key = new byte[sizeof(uint) + name.Length + NumberBytes];
        BinaryPrimitives.WriteInt32BigEndian(key, name.Length);
        name.Span.CopyTo(key.AsSpan(sizeof(uint)));
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(sizeof(uint) + name.Length), slot);
        return key;
    }

    private static (ObjectKey Name, long Slot) ParseVoteKey(byte[] key)
    {
        if (key.Length < sizeof(uint) + NumberBytes
            || BinaryPrimitives.ReadInt32BigEndian(key) != key.Length - sizeof(uint) - NumberBytes)
        {
            throw new JournalException(
                $"a vote in the journal has a key of {key.Length} bytes that is no object and slot");
        }

        return (new ObjectKey(key.AsSpan(sizeof(uint), key.Length - sizeof(uint) - NumberBytes)),
            BinaryPrimitives.ReadInt64BigEndian(key.AsSpan(key.Length - NumberBytes)));
    }
}
