using Paxi.Actors.Epochs;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Journal;

/// <summary>
/// Reads and writes a replica's epoch (membership configuration) and related records, in table 0 of its journal.
/// <code>
/// "epoch"        epoch                  the newest decided epoch
/// "epoch-vote"   number varint, promised ballot, voted ballot, 0 | 1 epoch
///                                       the acceptor's state in the slot of that number
/// "journal"      u64                    the journal ID, generated when the journal was created
/// "created"      u64                    the creation time, in Unix seconds
/// "past"         epoch                  for a non-voter: an epoch in which it voted with a journal that is now lost
/// "removed"      u64                    how this journal has last lost its vote (VoteLoss)
/// </code>
/// </summary>
internal static class EpochJournal
{
    private const byte Table = 0;

    private static readonly byte[] EpochKey = "epoch"u8.ToArray();
    private static readonly byte[] VoteKey = "epoch-vote"u8.ToArray();
    private static readonly byte[] IdKey = "journal"u8.ToArray();
    private static readonly byte[] CreatedKey = "created"u8.ToArray();
    private static readonly byte[] PastKey = "past"u8.ToArray();
    private static readonly byte[] RemovedKey = "removed"u8.ToArray();

    public static JournalWrite Decided(Epoch epoch) => Put(EpochKey, epoch);

    /// <summary>Also records a removal, because the epoch does not show whether a non-voter has voted before.</summary>
    /// <param name="previous">The epoch that the journal has had; null for none.</param>
    public static JournalWrite[] Adopted(Epoch? previous, Epoch epoch, ReplicaId self)
    {
        if (previous is null || !HasLastingVote(previous, self) || HasLastingVote(epoch, self))
        {
            return [Decided(epoch)];
        }

        var loss = previous.Voters.Contains(self) ? VoteLoss.WhileAbsent : VoteLoss.WhilePresent;
        return [Decided(epoch), Put(RemovedKey, (ulong)loss)];
    }

    /// <summary>How the replica has last lost its vote. A journal may lack this record.</summary>
    /// <exception cref="JournalException">The record cannot be read.</exception>
    public static VoteLoss FindVoteLoss(IJournalStore store) => (VoteLoss)FindNumber(store, RemovedKey, "removal");

    public static JournalWrite Past(Epoch epoch) => Put(PastKey, epoch);

    public static JournalWrite Voted(EpochVote vote)
    {
        var writer = new WireWriter(96);
        writer.VarInt(vote.Number);
        writer.Ballot(vote.Promised);
        writer.Ballot(vote.Ballot);
        writer.Bool(vote.Epoch is not null);
        vote.Epoch?.Write(writer);
        return JournalWrite.Put(Table, VoteKey, writer.WrittenMemory);
    }

    public static JournalWrite Named(ulong id) => Put(IdKey, id);

    public static JournalWrite Created(long unixSeconds) => Put(CreatedKey, (ulong)unixSeconds);

    /// <summary>The journal ID; 0 if the journal has none yet.</summary>
    /// <exception cref="JournalException">The record cannot be read.</exception>
    public static ulong FindId(IJournalStore store) => FindNumber(store, IdKey, "id");

    /// <summary>The creation time in Unix seconds; 0 if the journal has no record of it.</summary>
    /// <exception cref="JournalException">The record cannot be read.</exception>
    public static long FindCreated(IJournalStore store) => (long)FindNumber(store, CreatedKey, "creation time");

    /// <summary>
    /// The epoch in the journal; null if the journal was never used. The first epoch is stored too, and from then on
    /// takes precedence over the configuration.
    /// </summary>
    /// <exception cref="JournalException">The record cannot be read.</exception>
    public static Epoch? Find(IJournalStore store) => Find(store, EpochKey);

    /// <summary>
    /// An epoch in which this replica voted with a journal that it has lost; null when it knows of none.
    /// </summary>
    /// <exception cref="JournalException">The record cannot be read.</exception>
    public static Epoch? FindPast(IJournalStore store) => Find(store, PastKey);

    /// <summary>A joint epoch may be rolled back, so only its old voters count.</summary>
    public static bool HasLastingVote(Epoch epoch, ReplicaId self) =>
        (epoch.IsJoint ? epoch.Before : epoch.Voters).Contains(self);

    private static JournalWrite Put(byte[] key, ulong number)
    {
        var writer = new WireWriter(sizeof(ulong));
        writer.UInt64(number);
        return JournalWrite.Put(Table, key, writer.WrittenMemory);
    }

    private static ulong FindNumber(IJournalStore store, byte[] wanted, string name)
    {
        foreach (var (key, value) in store.Read(Table, wanted))
        {
            if (!key.AsSpan().SequenceEqual(wanted))
            {
                return 0;
            }

            return value.Length == sizeof(ulong)
                ? new WireReader(value).UInt64()
                : throw new JournalException($"the {name} of the journal cannot be read");
        }

        return 0;
    }

    private static JournalWrite Put(byte[] key, Epoch epoch)
    {
        var writer = new WireWriter(64);
        epoch.Write(writer);
        return JournalWrite.Put(Table, key, writer.WrittenMemory);
    }

    private static Epoch? Find(IJournalStore store, byte[] wanted)
    {
        foreach (var (key, value) in store.Read(Table, wanted))
        {
            if (!key.AsSpan().SequenceEqual(wanted))
            {
                return null;
            }

            try
            {
                var reader = new WireReader(value);
                return Epoch.Read(ref reader);
            }
            catch (WireFormatException damage)
            {
                throw new JournalException($"the epoch in the journal cannot be read: {damage.Message}", damage);
            }
        }

        return null;
    }

    /// <summary>The last decided epoch, and the acceptor's state in the next slot.</summary>
    /// <param name="first">The epoch to begin with, when none is known yet.</param>
    /// <param name="isOpen">Whether that epoch is yet to be decided, in the slot of its own number.</param>
    /// <exception cref="JournalException">The records cannot be read.</exception>
    public static (Epoch Epoch, EpochVote Vote) Read(IJournalStore store, Epoch first, bool isOpen = false)
    {
        var epoch = Find(store) ?? first;
        EpochVote? vote = null;
        try
        {
            foreach (var (key, value) in store.Read(Table, VoteKey))
            {
                var reader = new WireReader(value);
                if (key.AsSpan().SequenceEqual(VoteKey))
                {
                    vote = new EpochVote(reader.VarInt(), reader.Ballot(), reader.Ballot(), reader.Bool()
                        ? Epoch.Read(ref reader)
                        : null);
                }
            }
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"the epoch in the journal cannot be read: {damage.Message}", damage);
        }

        var slot = isOpen ? epoch.Number : epoch.Number + 1;
        return (epoch, vote?.Number == slot ? vote : new EpochVote(slot, Ballot.Zero, Ballot.Zero, null));
    }
}

/// <summary>How a replica has learned of its removal. The numbers are part of the format.</summary>
internal enum VoteLoss
{
    None = 0,

    /// <summary>It has seen only a later epoch, so it may have been down or cut off.</summary>
    WhileAbsent = 1,

    /// <summary>It has taken part in the joint epoch that removed it.</summary>
    WhilePresent = 2,
}

/// <summary>An acceptor's state in the slot of one epoch.</summary>
/// <param name="Promised">The highest ballot promised.</param>
/// <param name="Ballot">The ballot of the vote; zero if there is none.</param>
/// <param name="Epoch">The vote, or null.</param>
internal sealed record EpochVote(long Number, Ballot Promised, Ballot Ballot, Epoch? Epoch);
