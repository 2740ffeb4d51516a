using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The acceptor's ballots and votes, and the ways in which they change. A change takes effect in memory immediately.
/// The caller persists the writes that it gets, and answers only when they are durable.
/// </summary>
/// <param name="leases">Null if the cluster has no leases.</param>
internal sealed class AcceptorState(
    ReplicaContext context, AcceptorTable table, AcceptorStorage storage, UndecidedVotes undecided,
    GrantedLeases? leases, IActorRef self)
{
    /// <summary>A chunk of votes ends before the vote that would exceed this size, unless that is its first.</summary>
    public const int ChunkBytes = 512 * 1024;

    public AcceptorTable Table => table;

    /// <summary>The promises for ranges of keys (RangeMessages.cs).</summary>
    public RangeFloors Floors { get; private set; } = RangeJournal.Read(context.Store);

    /// <summary>The number of messages, or parts of them, that were ignored because they are invalid.</summary>
    public long InvalidCount { get; set; }

    /// <summary>Whether a message is valid and comes from a member. Any other is counted as invalid.</summary>
    public bool Admits(ReplicaId from, bool isValid = true)
    {
        if (isValid && context.Quorums.IndexOf(from) >= 0)
        {
            return true;
        }

        InvalidCount++;
        return false;
    }

    /// <summary>Makes the promise in memory, and returns the write that the caller must persist.</summary>
    public JournalWrite Promise(ref AcceptorRow row, ObjectKey key, Ballot ballot)
    {
        RaiseBallot(ref row, key, ballot);
        row.Promise(ballot);
        return WPaxosJournal.Promised(key, ballot);
    }

    /// <summary>Makes the promises in memory, and returns the writes that the caller must persist.</summary>
    public List<JournalWrite> PromiseRanges(IReadOnlyList<RangeBallot> ranges)
    {
        var before = Floors;
        Floors = before.With(ranges);
        if (Floors == before)
        {
            return [];
        }

        context.Role(WPaxosRoles.Owners).Tell(new FloorsChanged(Floors), self);
        return [RangeJournal.Promised(Floors)];
    }

    /// <summary>
    /// Checks a ballot against the key's floor. If it is too low, its owner's acceptor is told of the range.
    /// </summary>
    /// <returns>
    /// The ballot for the refusal; null if the floor allows this one. It belongs to the same replica, which then
    /// repeats phase 1. The range's own ballot would make that replica take its holder for the key's owner.
    /// </returns>
    public Ballot? RefuseBelowFloor(ObjectKey key, Ballot ballot)
    {
        var floor = Floors.Of(key);
        if (ballot >= floor.Ballot)
        {
            return null;
        }

        context.Links.Send(ballot.Owner, new HigherRange(context.Self, floor));
        return floor.Ballot.Next(ballot.Owner);
    }

    /// <summary>Casts the vote in memory. The caller must then persist the writes, even if there are none.</summary>
    public void Vote(ref AcceptorRow row, Proposal proposal, List<JournalWrite> writes)
    {
        var isLogged = storage.AddVote(in row, proposal, writes);
        table.Put(ref row, proposal, isLogged);
        undecided.OnVote();
    }

    /// <summary>
    /// Raises the object's ballot in memory only, if the given one is higher, and tells the router if it is another
    /// replica's.
    /// </summary>
    public void RaiseBallot(ref AcceptorRow row, ObjectKey key, Ballot ballot)
    {
        if (ballot <= row.Ballot)
        {
            return;
        }

        leases?.OnRaised(key, row.Ballot, ballot);
        row.See(ballot);
        if (ballot.Owner != context.Self)
        {
            // The new owner takes a promise as proof that this replica's lease has ended, so the router is told first.
            context.Role(WPaxosRoles.Owners).Tell(new BallotSeen(key, ballot), self);
        }
    }
}
