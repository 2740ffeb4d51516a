using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos.Acceptor;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The Paxos acceptor of every object. Its state is one <see cref="AcceptorRow"/> for each object,
/// and the methods below follow the life of a slot:
/// <code>
/// Prepare                 raises the object's ballot, and is answered with its votes (phase 1b)
/// Accepts                 stores a vote, unless the ballot is higher (phase 2b)
/// DecidedUpTo, Decided    raise the last decided slot, and pass the decided proposals to the learner
/// Checkpointed            deletes the votes that a durable state covers
/// </code>
/// Promises and votes take effect in memory immediately, so that later messages are checked against them, and are
/// durable before they are answered. The journal answers in order, so the replies are sent in order.
/// <see cref="AcceptorTable"/> checks the invariants.
/// </summary>
internal sealed class AcceptorActor : RoleActor
{
    /// <summary>A chunk of votes ends before the vote that would exceed this size, unless that is its first.</summary>
    public const int ChunkBytes = 512 * 1024;

    /// <summary>
    /// The most votes above the decided slots of one object. This is far more than its pipeline can open, so a slot
    /// beyond it is invalid, or this replica lags far behind.
    /// </summary>
    public const int LargestLead = 1 << 14;

    /// <summary>
    /// The limit for the votes that no durable state covers, across all objects, as a multiple of the checkpoint
    /// threshold. No new votes are cast beyond it.
    /// </summary>
    private const int LargestBacklog = 8;

    /// <summary>
    /// The minimum room for undecided votes, however low the checkpoint threshold is. Checkpoints do not remove them,
    /// so acceptors that are full of different ones would never vote again.
    /// </summary>
    private const long MinVoteRoom = 64 << 20;

    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly ReplicaId _self;
    private readonly AcceptorTable _table;
    private readonly UndecidedVotes _undecided;
    private readonly TableReader _reader;
    private readonly AcceptorSweep _sweep;
    private readonly AnnouncementCheck _announcements;

    /// <summary>Null if the cluster has no leases.</summary>
    private readonly GrantedLeases? _leases;
    private readonly bool _isObserved;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private long _unwritten;
    private long _rejected;
    private long _refused;
    private long _noRoom;
    private TimeSpan _askAgain;

    public AcceptorActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        var kept = KeptTables.Find<KeptAcceptor>(context);
        _table = kept?.Table ?? new AcceptorTable();
        _announcements = new AnnouncementCheck(context);
        _undecided = new UndecidedVotes(context, options, _table, this, Context.System.Scheduler);
        _reader = new TableReader(context, _table);
        _leases = options.HasLeasesIn(context.Epoch) ? new GrantedLeases(context, options.LeaseDuration, Now) : null;
        _leases = KeptTables.QuorumsRemain(context) ? kept?.Leases ?? _leases : _leases;
        _sweep = new AcceptorSweep(context, _table, _leases);
        _isObserved = context.Observer.Watches;
        context.CountTowardsQuota(() => _table.UndecidedRowBytes);
    }

    protected override void PreStart()
    {
        if (KeptTables.Take<KeptAcceptor>(_context) is not { } kept)
        {
            ReadJournal();
            return;
        }

        Persist(kept.Writes, this);
        foreach (var key in _table.Voted)
        {
            _undecided.Track(ref _table.Row(key), key);
        }
    }

    private void ReadJournal()
    {
        foreach (var (place, _) in WPaxosJournal.ReadStates(_context.Store))
        {
            _table.Restore(place);
        }

        foreach (var (key, ballot) in WPaxosJournal.ReadPromises(_context.Store))
        {
            ref var row = ref _table.Row(key);
            if (ballot >= row.Ballot)
            {
                row.Promise(ballot);
            }
        }

        // Votes that a checkpoint covers remain after a crash between the checkpoint and their deletion.
        var leftOver = new List<JournalWrite>();
        foreach (var (place, proposal) in WPaxosJournal.ReadVotes(_context.Store))
        {
            ref var row = ref _table.Row(place.Object);
            if (place.Slot <= row.Decided)
            {
                leftOver.Add(WPaxosJournal.DeleteVote(place.Object, place.Slot));
                continue;
            }

            if (place.Ballot > row.Ballot)
            {
                row.Promise(place.Ballot);
            }

            _table.Put(ref row, place, proposal);
            _undecided.Track(ref row, place.Object);
        }

        if (leftOver.Count > 0)
        {
            Persist(leftOver, this);
        }
    }

    protected override void PostStop() => KeptTables.Keep(_context, new KeptAcceptor(_table, _leases));

    protected override void OnReceive(object message)
    {
        OnMessage(message);
        _announcements.Observe(message);
        AskCheckpointIfDue();
    }

    private void OnMessage(object message)
    {
        switch (message)
        {
            case Accepts accepts:
                OnAccepts(accepts);
                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case DecidedHere decided:
                OnDecidedHere(decided.Places);
                break;
            case DecidedUpTo upTo when IsMember(upTo.From):
                OnDecidedUpTo(upTo.From, upTo.Places);
                break;
            case Decided decided when IsMember(decided.From):
                OnDecided(decided);
                break;
            case Confirm confirm when IsMember(confirm.From):
                OnConfirm(confirm);
                break;
            case Prepare prepare when _sweep.Frozen.Contains(prepare.Object):
                break;
            case Prepare prepare:
                OnPrepare(prepare);
                break;
            case Renew renew when _leases is not null && IsMember(renew.From):
                _context.Links.Send(renew.From, _leases.Renew(renew, Now));
                break;
            case ReleaseLease release:
                _leases?.Release(release);
                break;
            case ObjectQuery query:
                var known = _table.Find(query.Object);
                Sender.Tell(new ObjectKnown(query.Object, known.Ballot, known.Decided));
                break;
            case KeysQuery { Range: not null } scan:
                var voted = scan.WantsVotes ? _table.LastVotes(scan.IsOfPage) : [];
                _context.Role(WPaxosRoles.Learner).Forward(new ScanStates(scan, voted));
                break;
            case KeysQuery keys:
                keys.Add(Enumerable.Range(0, _table.Objects).Select(_table.KeyAt));
                keys.Needs(_context.KeyQuorums.Covering(KeyRange.All));
                keys.PassOn(Sender);
                break;
            case OrphansQuery query:
                Sender.Tell(_reader.FindOrphans(query.Index));
                break;
            case Checkpointed checkpointed:
                OnCheckpointed(checkpointed.Places);
                break;
            case HoldingsRequest { Index: >= 0, After: >= 0 } request:
                NonVoterCopies.Report(_context, request.From);
                _context.Links.Send(request.From, _reader.ReadHoldings(request, ChunkBytes));
                break;
            case Adopt adopt when _sweep.TryDefer(adopt):
                break;
            case Adopt adopt:
                OnAdopt(adopt);
                break;
            case DeadKeysQuery query:
                _sweep.OnQuery(query);
                break;
            case Freeze freeze:
                _sweep.OnFreeze(freeze);
                break;
            case Announced:
                break;
            case UndecidedVotes.CheckDue:
                _undecided.ReportOverdue(Self);
                break;
            case DecidedUpTo or Decided or Confirm or Renew or HoldingsRequest:
                _refused++;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // Phase 1.

    private void OnPrepare(Prepare prepare)
    {
        if (!IsMember(prepare.From)
            || !Validation.IsPlace(new Place(prepare.Object, prepare.Ballot, prepare.FirstSlot), prepare.From))
        {
            _refused++;
            return;
        }

        ref var row = ref _table.Row(prepare.Object);
        if (prepare.Ballot < row.Ballot)
        {
            Reject(prepare, row.Ballot);
        }
        else if (prepare.Ballot == row.Ballot && row.IsPromised)
        {
            // This is a retry or a request for the next chunk. The promise may still be on its way to the disk, and the
            // answer must not overtake it.
            Persist([], prepare);
        }
        else
        {
            RaiseBallot(ref row, prepare.Object, prepare.Ballot, isPromise: true);
            Persist([WPaxosJournal.Promised(prepare.Object, prepare.Ballot)], prepare);
        }
    }

    private void SendPromise(Prepare prepare)
    {
        var row = _table.Find(prepare.Object);
        if (prepare.Ballot < row.Ballot)
        {
            Reject(prepare, row.Ballot);
            return;
        }

        var (votes, isLast) = row.ReadVotes(prepare.FirstSlot - 1, ChunkBytes, atLeastOne: true);
        _context.Links.Send(prepare.From, new Promise(
            _self, prepare.Object, prepare.Ballot, prepare.FirstSlot, isLast, row.Truncated, row.Decided, votes)
        {
            Holders = _leases?.HoldersAt(Now) ?? default,
        });
    }

    private void Reject(Prepare prepare, Ballot promised)
    {
        _rejected++;
        _context.Links.Send(prepare.From, new Reject(_self, prepare.Object, prepare.Ballot, promised));
    }

    // Phase 2.

    private void OnAccepts(Accepts accepts)
    {
        if (!IsMember(accepts.From) || accepts.Proposals.Count == 0 || !AreValid(accepts))
        {
            _refused++;
            return;
        }

        var writes = new List<JournalWrite>(accepts.Proposals.Count);
        List<Refused>? refused = null;
        var answers = true;
        for (var index = 0; index < accepts.Proposals.Count; index++)
        {
            var proposal = accepts.Proposals[index];
            ref var row = ref _table.Row(proposal.Place.Object);
            if (row.Ballot > proposal.Place.Ballot)
            {
                _rejected++;
                (refused ??= []).Add(new Refused(index, proposal.Place.Object, row.Ballot));
            }
            else if (_sweep.Frozen.AreNamedBy(proposal))
            {
                // A higher ballot of its own makes the owner start over, and the rest of the round need not wait.
                var higher = proposal.Place.Ballot.Next(accepts.From);
                (refused ??= []).Add(new Refused(index, proposal.Place.Object, higher));
            }
            else
            {
                answers &= TryVote(ref row, accepts.From, proposal, writes);
            }
        }

        // A proposer that violates the protocol gets no answer, but the votes already cast are persisted as usual.
        Persist(writes, answers ? new Voted(accepts, refused ?? []) : this);
        if (accepts.Decided.Count > 0)
        {
            OnDecidedUpTo(accepts.From, accepts.Decided);
        }
    }

    private static bool AreValid(Accepts accepts)
    {
        foreach (var proposal in accepts.Proposals)
        {
            if (!Validation.IsProposal(proposal, accepts.From))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Casts a vote. Returns false if the vote is not allowed, or there is no room for it.</summary>
    private bool TryVote(ref AcceptorRow row, ReplicaId from, Proposal proposal, List<JournalWrite> writes)
    {
        var place = proposal.Place;
        var hasVoted = row.TryGetVote(place.Slot, out var vote);
        var isRepeated = hasVoted && vote.Ballot == place.Ballot;
        if (isRepeated && !vote.Proposal.HasContentOf(proposal))
        {
            _log.Error(
                "Refused a vote: {0} sent two different proposals for slot {1} of object {2} in ballot {3}", from,
                place.Slot, place.Object, place.Ballot);
            _refused++;
            return false;
        }

        if (!hasVoted && place.Slot > row.Truncated && !HasRoom(in row, place.Slot))
        {
            return false;
        }

        if (isRepeated && row.IsPromised)
        {
            // This is a retransmission. The vote may still be on its way to the disk, so the answer goes through the
            // journal too.
            return true;
        }

        if (place.Ballot > row.Ballot || !row.IsPromised)
        {
            writes.Add(WPaxosJournal.Promised(place.Object, place.Ballot));
            RaiseBallot(ref row, place.Object, place.Ballot, isPromise: true);
        }

        if (place.Slot > row.Truncated)
        {
            writes.Add(WPaxosJournal.Vote(proposal));
            _table.Put(ref row, place, _table.Rename(proposal));
            _undecided.Track(ref row, place.Object);
        }

        // Otherwise the slot was decided long ago, unknown to the proposer, so this proposal is either the decided one
        // or will never be decided. The durable state replaces the vote, and every promise reports it.
        return true;
    }

    /// <summary>
    /// Whether there is room for another vote. A vote that fills a gap among its object's votes is always admitted,
    /// because the later slots cannot be decided and removed before it.
    /// </summary>
    private bool HasRoom(in AcceptorRow row, long slot)
    {
        if (row.Votes is { Count: >= LargestLead } votes && votes.Count - votes.CountUpTo(row.Decided) >= LargestLead
            && slot > row.Decided + LargestLead)
        {
            _refused++;
            return false;
        }

        var max = LargestBacklog * _options.SnapshotEveryBytes;
        if ((_table.SettledBytes < max && _table.Bytes < Math.Max(max, MinVoteRoom)) || slot < row.Last)
        {
            return true;
        }

        if (_noRoom++ == 0)
        {
            _log.Warning(
                "No room for new votes: {0} bytes of votes are not covered by a checkpoint. "
                    + "Writes wait for the next one.",
                _table.Bytes);
        }

        return false;
    }

    private void RaiseBallot(ref AcceptorRow row, ObjectKey key, Ballot ballot, bool isPromise)
    {
        var isHigher = ballot > row.Ballot;
        if (isHigher)
        {
            _leases?.OnRaised(key, row.Ballot, ballot);
        }

        if (isPromise)
        {
            row.Promise(ballot);
        }
        else if (isHigher)
        {
            row.See(ballot);
        }

        if (isHigher && ballot.Owner != _self)
        {
            // This must precede the promise, from which a thief concludes that this replica's lease has ended.
            _context.Role(WPaxosRoles.Owners).Tell(new BallotSeen(key, ballot), Self);
        }
    }

    /// <summary>
    /// Confirms an owner's reads, or with the zero ballot that nothing is known from a slot on. A promise or a vote
    /// counts as soon as it is in memory, durable or not, so there is nothing to wait for.
    /// </summary>
    private void OnConfirm(Confirm confirm)
    {
        List<Refused>? refused = null;
        List<(ObjectKey, Ballot)>? own = null;
        for (var index = 0; index < confirm.Places.Count; index++)
        {
            var place = confirm.Places[index];
            if (!place.Ballot.IsZero && !Validation.IsPlace(place, confirm.From))
            {
                _refused++;
                return;
            }

            // An absent object must have no ballot either. A row that was restored from another replica's state has
            // decided slots, but may have no ballot.
            var row = _table.Find(place.Object);
            var isQuorumRead = place is { Ballot.IsZero: true, Slot: > 1 };
            if ((place.Ballot.IsZero && row.Last >= place.Slot) || (row.Ballot > place.Ballot && !isQuorumRead))
            {
                (refused ??= []).Add(new Refused(index, place.Object, row.Ballot));
            }
            else if (_sweep.Frozen.Contains(place.Object))
            {
                // The key may already have a new log in the next epoch.
                (refused ??= []).Add(new Refused(index, place.Object, place.Ballot.Next(confirm.From)));
            }
            else if (_leases is not null && place.Ballot > row.Ballot)
            {
                // A loss is reported only to the owner of the row's ballot.
                RaiseBallot(ref _table.Row(place.Object), place.Object, place.Ballot, isPromise: false);
            }
            else if (isQuorumRead && row.Ballot.Owner == _self && confirm.From != _self)
            {
                (own ??= []).Add((place.Object, row.Ballot));
            }
        }

        _context.Links.Send(confirm.From, new Confirmed(_self, confirm.Start, confirm.Round, refused ?? []));
        if (own is not null)
        {
            _context.Role(WPaxosRoles.Owners).Tell(new ReadByQuorum(confirm.From, own), Self);
        }
    }

    // Decisions and checkpoints.

    /// <summary>
    /// Handles an announcement from the ballots' owners that every slot up to these places is decided. An owner makes
    /// only one proposal for a slot, so a vote in the same ballot is for the decided proposal. A vote in another ballot
    /// may be for one that lost.
    /// </summary>
    private void OnDecidedUpTo(ReplicaId from, IReadOnlyList<Place> places)
    {
        var learned = new List<Proposal>();
        List<Place>? missing = null;
        foreach (var place in places)
        {
            if (!Validation.IsPlace(place, from))
            {
                _refused++;
                continue;
            }

            ref var row = ref _table.Row(place.Object);
            RaiseBallot(ref row, place.Object, place.Ballot, isPromise: false);
            DecideByVotes(ref row, place, learned);
            if (row.Decided < place.Slot)
            {
                (missing ??= []).Add(place);
            }
        }

        TellLearner(learned);
        if (missing is not null)
        {
            _context.Role(WPaxosRoles.Learner).Tell(new Missing(from, missing, IsWaitedFor: false), Self);
        }
    }

    private void DecideByVotes(ref AcceptorRow row, Place place, List<Proposal> learned)
    {
        while (row.Decided < place.Slot && row.TryGetVote(row.Decided + 1, out var vote) && vote.Ballot == place.Ballot)
        {
            _table.Decide(ref row, place with { Slot = row.Decided + 1 });
            learned.Add(vote.Proposal);
        }
    }

    private void OnDecidedHere(IReadOnlyList<Place> places)
    {
        foreach (var place in places)
        {
            _table.Decide(ref _table.Row(place.Object), place);
        }
    }

    /// <summary>
    /// The next slot of a log advances its watermark, even if the local vote differs or is missing. Later slots wait at
    /// the learner.
    /// </summary>
    private void OnDecided(Decided decided)
    {
        var learned = new List<Proposal>(decided.Proposals.Count);
        foreach (var proposal in decided.Proposals)
        {
            if (!Validation.IsProposal(proposal, decided.From))
            {
                _refused++;
                continue;
            }

            RecordDecided(proposal.Place);
            learned.Add(_table.Rename(proposal));
        }

        TellLearner(learned);
    }

    private void TellLearner(List<Proposal> decided)
    {
        if (decided.Count > 0)
        {
            _context.Role(WPaxosRoles.Learner).Tell(new ExecuteDecided(decided, IsOwn: false), Self);
        }
    }

    private void RecordDecided(Place place)
    {
        ref var row = ref _table.Row(place.Object);
        RaiseBallot(ref row, place.Object, place.Ballot, isPromise: false);
        if (place.Slot == row.Decided + 1)
        {
            _table.Decide(ref row, place);
        }
    }

    private void OnCheckpointed(IReadOnlyList<Place> places)
    {
        var writes = new List<JournalWrite>();
        foreach (var place in places)
        {
            _table.Truncate(ref _table.Row(place.Object), place.Object, place.Slot, writes);
        }

        if (writes.Count > 0)
        {
            Persist(writes, this);
        }
    }

    /// <summary>
    /// The learner counts only what it has executed since its start. The votes held here may be older, and would
    /// accumulate over restarts with little work in between. The request is rate-limited, because no checkpoint covers
    /// what the learner has not executed yet.
    /// </summary>
    private void AskCheckpointIfDue()
    {
        if ((_table.SettledBytes >= _options.SnapshotEveryBytes || _table.Settled >= _options.SnapshotEverySlots)
            && Now >= _askAgain)
        {
            _askAgain = Now + _options.ElectionTimeout;
            _context.Role(WPaxosRoles.Learner).Tell(CheckpointWanted.Instance, Self);
        }
    }

    // Joining the voters, with the promises and votes of the old ones.

    private void OnAdopt(Adopt adopt)
    {
        var writes = new List<JournalWrite>();
        var uncovered = new List<Place>();
        foreach (var holding in adopt.Objects)
        {
            AdoptPromise(holding.Object, holding.Ballot, writes);
            foreach (var proposal in holding.Votes)
            {
                AdoptVote(proposal, writes);
            }

            if (_table.Find(holding.Object).Truncated < holding.Truncated)
            {
                uncovered.Add(new Place(holding.Object, holding.Ballot, holding.Truncated));
            }
        }

        // Wait for the journal even without writes, because existing state may still be on its way to the disk.
        Persist(writes, new Adopted(adopt.Token, uncovered));
    }

    /// <summary>Makes the promise durable, even if an equally high ballot had only been seen.</summary>
    private void AdoptPromise(ObjectKey key, Ballot ballot, List<JournalWrite> writes)
    {
        ref var row = ref _table.Row(key);
        ballot = ballot > row.Ballot ? ballot : row.Ballot;
        if (ballot > row.Ballot || (!row.IsPromised && !ballot.IsZero))
        {
            writes.Add(WPaxosJournal.Promised(key, ballot));
            RaiseBallot(ref row, key, ballot, isPromise: true);
        }
    }

    /// <summary>
    /// Adopts a vote, unless there is one of at least the same ballot or a state that covers the slot.
    /// </summary>
    private void AdoptVote(Proposal proposal, List<JournalWrite> writes)
    {
        var place = proposal.Place;
        AdoptPromise(place.Object, place.Ballot, writes);
        ref var row = ref _table.Row(place.Object);
        if (place.Slot <= row.Truncated || (row.TryGetVote(place.Slot, out var vote) && vote.Ballot >= place.Ballot))
        {
            return;
        }

        writes.Add(WPaxosJournal.Vote(proposal));
        _table.Put(ref row, place, proposal);
        _undecided.Track(ref row, place.Object);
    }

    // The journal.

    private void Persist(IReadOnlyList<JournalWrite> writes, object token)
    {
        _unwritten++;
        _context.Journal.Tell(new Persist(writes, token), Self);
    }

    private void OnPersisted(object token)
    {
        _unwritten--;
        switch (token)
        {
            case Voted(var accepts, var refused):
                ObserveVotes(accepts, refused);
                _context.Links.Send(accepts.From, new Accepted(_self, accepts.Start, accepts.Round, refused));
                break;
            case Prepare prepare:
                if (_isObserved)
                {
                    _context.Observer.Promised(_self, _context.Observer.LogOf(prepare.Object), prepare.Ballot);
                }

                SendPromise(prepare);
                break;
            case Adopted adopted:
                _context.Role(WPaxosRoles.Sync).Tell(adopted, Self);
                break;
            default:
                break;
        }
    }

    private void ObserveVotes(Accepts accepts, IReadOnlyList<Refused> refused)
    {
        var next = 0;
        for (var index = 0; _isObserved && index < accepts.Proposals.Count; index++)
        {
            if (next < refused.Count && refused[next].Index == index)
            {
                next++;
                continue;
            }

            var (proposal, place) = (accepts.Proposals[index], accepts.Proposals[index].Place);
            _context.Observer.Accepted(_self, _context.Observer.LogOf(place.Object), place.Slot, place.Ballot,
                proposal.Batch, proposal.Observed);
        }
    }

    private bool IsMember(ReplicaId from) => _context.Quorums.IndexOf(from) >= 0;

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Acceptor,
        ("objects", _table.Objects),
        ("votes", _table.Votes),
        ("vote_bytes", _table.Bytes),
        ("watched", _undecided.Count),
        ("unwritten", _unwritten),
        ("rejected", _rejected),
        ("refused", _refused),
        ("no_room", _noRoom));

    /// <summary>A round on its way to the disk.</summary>
    private sealed record Voted(Accepts Accepts, IReadOnlyList<Refused> Refused);
}
