using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Keeps the acceptor's table and its records in the journal consistent. It loads the table at a start, records
/// promises and votes, and deletes the votes that a checkpoint covers.
/// </summary>
/// <param name="self">The acceptor, which receives the journal's answers.</param>
internal sealed class AcceptorStorage(
    ReplicaContext context, AcceptorTable table, VoteLog log, UndecidedVotes undecided, GrantedLeases? leases,
    IActorRef self)
{
    private static readonly object s_noToken = new();

    public long PendingWrites { get; private set; }

    /// <summary>
    /// Fills the table from the journal, unless the previous epoch's acceptor has passed the table on in memory.
    /// </summary>
    /// <param name="voteDeletions">What the journal lacks to match a table that was passed on; otherwise null.</param>
    public void Load(List<JournalWrite>? voteDeletions)
    {
        if (voteDeletions is null)
        {
            ReadJournal();
            return;
        }

        Persist(voteDeletions);
        undecided.TrackAll();
    }

    /// <summary>Makes the promise in memory, and returns the write that the caller must persist.</summary>
    public JournalWrite Promise(ref AcceptorRow row, ObjectKey key, Ballot ballot)
    {
        RaiseBallot(ref row, key, ballot);
        row.Promise(ballot);
        return WPaxosJournal.Promised(key, ballot);
    }

    /// <summary>Casts the vote in memory. The caller must then persist the writes, even if there are none.</summary>
    public void Vote(ref AcceptorRow row, Proposal proposal, List<JournalWrite> writes)
    {
        // A vote is stored in the vote log or as its own record. It goes where the one that it replaces is, so that an
        // older vote never overwrites a newer one.
        var isLogged = row.TryGetVote(proposal.Place.Slot, out var old) ? old.IsLogged : log.Takes(proposal);
        table.Put(ref row, proposal, isLogged);
        undecided.OnVote();
        if (isLogged)
        {
            log.Add(proposal);
        }
        else
        {
            writes.Add(WPaxosJournal.Vote(proposal));
        }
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

    /// <param name="token">The journal returns it when these writes and all earlier ones are durable.</param>
    public void Persist(List<JournalWrite> writes, object? token = null)
    {
        if (log.TakeRecord() is { } record)
        {
            writes.Add(record);
        }

        PendingWrites++;
        context.Journal.Tell(new Persist(writes, token ?? s_noToken), self);
        if (log.IsFull)
        {
            CutLog();
        }
    }

    public void CutLog()
    {
        if (log.Cut() is [_, ..] writes)
        {
            Persist(writes);
        }
    }

    public void OnPersisted() => PendingWrites--;

    /// <summary>Deletes each object's votes up to the given slot, which its durable state now includes.</summary>
    public void OnCheckpointed(IReadOnlyList<Place> places)
    {
        var writes = new List<JournalWrite>();
        foreach (var place in places)
        {
            table.Truncate(ref table.Row(place.Object), place.Object, place.Slot, writes);
        }

        if (writes.Count > 0)
        {
            Persist(writes);
        }
    }

    private void ReadJournal()
    {
        foreach (var place in WPaxosJournal.ReadDurableSlots(context.Store))
        {
            table.Restore(place);
        }

        foreach (var (key, ballot) in WPaxosJournal.ReadPromises(context.Store))
        {
            ref var row = ref table.Row(key);
            if (ballot >= row.Ballot)
            {
                row.Promise(ballot);
            }
        }

        // Votes that a durable state covers remain after a crash before their deletion.
        var leftOver = new List<JournalWrite>();
        foreach (var (place, proposal) in WPaxosJournal.ReadVotes(context.Store))
        {
            ref var row = ref table.Row(place.Object);
            if (place.Slot <= row.Decided)
            {
                leftOver.Add(WPaxosJournal.DeleteVote(place.Object, place.Slot));
                continue;
            }

            if (place.Ballot > row.Ballot)
            {
                row.Promise(place.Ballot);
            }

            table.Put(ref row, proposal, isLogged: false);
        }

        undecided.TrackAll();
        if (leftOver.Count > 0)
        {
            Persist(leftOver);
        }
    }
}
