using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Keeps the acceptor's table and its records in the journal consistent. It loads the table at a start, records
/// promises and votes, and deletes the votes that a checkpoint covers.
/// </summary>
/// <param name="self">The acceptor, which receives the journal's answers.</param>
internal sealed class AcceptorStorage(
    ReplicaContext context, WPaxosOptions options, AcceptorTable table, UndecidedVotes undecided, IWithTimers role,
    IActorRef self)
{
    private static readonly object s_noToken = new();

    private readonly VoteLog _log = new(context, options, table, role);

    public long PendingWrites { get; private set; }

    /// <summary>Whether the table matches the journal. Until then, the acceptor must not use it.</summary>
    public bool IsLoaded { get; private set; }

    /// <summary>Continues with the previous epoch's table, if its acceptor has passed that on in memory.</summary>
    /// <param name="voteDeletions">What the journal lacks to match a table that was passed on; otherwise null.</param>
    public void Start(List<JournalWrite>? voteDeletions)
    {
        if (voteDeletions is null)
        {
            JournalLogs.RequireFoldedVotes(context.Store);
            return;
        }

        IsLoaded = true;
        Persist(voteDeletions);
        undecided.TrackAll();
    }

    /// <summary>
    /// Fills the table before the acceptor handles its first message. That is normally the learner's report, which
    /// saves a second pass over all states. The roles may start in any order, so the acceptor does not wait for it.
    /// </summary>
    public void LoadBefore(object message)
    {
        if (!IsLoaded && message is not RolesStarted)
        {
            ReadJournal((message as StatesLoaded)?.Places ?? WPaxosJournal.ReadDurableSlots(context.Store));
            IsLoaded = true;
        }
    }

    public void Receive(IStorageMessage message)
    {
        switch (message)
        {
            case Checkpointed checkpointed:
                OnCheckpointed(checkpointed.Places);
                break;
            case StatesLoaded:
                break;
            case CutVoteLog:
                CutLog();
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the acceptor");
        }
    }

    /// <summary>
    /// Adds a vote to the vote log, or to the writes as its own record. The next <see cref="Persist"/> stores both.
    /// </summary>
    /// <param name="row">The object's row, which does not have the vote yet.</param>
    /// <returns>Whether the vote is in the vote log.</returns>
    public bool AddVote(in AcceptorRow row, Proposal proposal, List<JournalWrite> writes)
    {
        // A vote goes where the one that it replaces is, so that an older vote never overwrites a newer one.
        var isLogged = row.TryGetVote(proposal.Place.Slot, out var old) ? old.IsLogged : _log.Takes(proposal);
        if (isLogged)
        {
            _log.Add(proposal);
        }
        else
        {
            writes.Add(WPaxosJournal.Vote(proposal));
        }

        return isLogged;
    }

    /// <param name="token">The journal returns it when these writes and all earlier ones are durable.</param>
    public void Persist(List<JournalWrite> writes, object? token = null)
    {
        if (_log.TakeRecord() is { } record)
        {
            writes.Add(record);
        }

        PendingWrites++;
        context.Journal.Tell(new Persist(writes, token ?? s_noToken), self);
        if (_log.IsFull)
        {
            CutLog();
        }
    }

    public void CutLog()
    {
        if (_log.Cut() is [_, ..] writes)
        {
            Persist(writes);
        }
    }

    public void OnPersisted() => PendingWrites--;

    /// <summary>Deletes each object's votes up to the given slot, which its durable state now includes.</summary>
    private void OnCheckpointed(IReadOnlyList<Place> places)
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

    private void ReadJournal(IEnumerable<Place> durableSlots)
    {
        foreach (var place in durableSlots)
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
                row.See(place.Ballot);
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
