using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Keeps the promises and votes of each object. Both take effect in memory immediately, so that later messages are
/// checked against them, and are durable before they are answered. The journal answers in order, so the replies are
/// sent in order. Decided proposals go to the learner.
/// </summary>
internal sealed partial class AcceptorActor : RoleActor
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

    /// <summary>The most objects that the owners are asked to settle at a time.</summary>
    private const int MaxUnsettled = 64;

    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly ReplicaId _self;
    private readonly AcceptorTable _table = new();
    private readonly Queue<TrackedObject> _tracked = new();
    private readonly AnnouncementCheck _announcements;
    private readonly Random _random;
    private readonly ulong _start;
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
        _announcements = new AnnouncementCheck(context);
        _random = context.Random(WPaxosRoles.Acceptor);
        _start = unchecked((ulong)context.Random($"{WPaxosRoles.Acceptor}-start").NextInt64());
        _isObserved = context.Observer.Watches;
        context.CountTowardsQuota(() => _table.UndecidedRowBytes);
    }

    protected override void PreStart()
    {
        foreach (var (place, _) in WPaxosJournal.ReadStates(_context.Store))
        {
            ref var row = ref _table.Row(place.Object);
            row.See(place.Ballot);
            _table.Decide(ref row, place);
            row.Truncated = place.Slot;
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
            TrackUndecided(ref row, place.Object);
        }

        if (leftOver.Count > 0)
        {
            Persist(leftOver, this);
        }
    }

    protected override void OnReceive(object message)
    {
        OnMessage(message);
        _announcements.Take(message);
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
                Advance(upTo.From, upTo.Places);
                break;
            case Decided decided when IsMember(decided.From):
                OnDecided(decided);
                break;
            case Confirm confirm when IsMember(confirm.From):
                OnConfirm(confirm);
                break;
            case Prepare prepare:
                OnPrepare(prepare);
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
                keys.Needs(_context.Quorums);
                keys.PassOn(Sender);
                break;
            case OrphansQuery query:
                Sender.Tell(FindOrphans(query.Index));
                break;
            case Checkpointed checkpointed:
                OnCheckpointed(checkpointed.Places);
                break;
            case HoldingsRequest request:
                OnHoldingsRequest(request);
                break;
            case Adopt adopt:
                OnAdopt(adopt);
                break;
            case Announced:
                break;
            case Tick:
                CheckDeadlines();
                break;
            case DecidedUpTo or Decided or Confirm:
                _refused++;
                break;
            default:
                Unhandled(message);
                break;
        }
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
            else
            {
                answers &= TryVote(ref row, accepts.From, proposal, writes);
            }
        }

        // A proposer that violates the protocol gets no answer, but the votes already cast are persisted as usual.
        Persist(writes, answers ? new Voted(accepts, refused ?? []) : this);
        if (accepts.Decided.Count > 0)
        {
            Advance(accepts.From, accepts.Decided);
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
        var isVoteAgain = hasVoted && vote.Ballot == place.Ballot;
        if (isVoteAgain && !vote.Proposal.HasContentOf(proposal))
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

        if (isVoteAgain && row.IsPromised)
        {
            // This is a retransmission. The vote may still be on its way to the disk, so the answer goes through the
            // journal too.
            return true;
        }

        if (place.Ballot > row.Ballot || !row.IsPromised)
        {
            writes.Add(WPaxosJournal.Promised(place.Object, place.Ballot));
            Raise(ref row, place.Object, place.Ballot, isPromise: true);
        }

        if (place.Slot > row.Truncated)
        {
            writes.Add(WPaxosJournal.Vote(proposal));
            _table.Put(ref row, place, _table.Rename(proposal));
            TrackUndecided(ref row, place.Object);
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

    private void Raise(ref AcceptorRow row, ObjectKey key, Ballot ballot, bool isPromise)
    {
        var isNews = ballot > row.Ballot;
        if (isPromise)
        {
            row.Promise(ballot);
        }
        else if (isNews)
        {
            row.See(ballot);
        }

        if (isNews && ballot.Owner != _self)
        {
            _context.Role(WPaxosRoles.Owners).Tell(new BallotSeen(key, ballot), Self);
        }
    }

    /// <summary>
    /// Confirms an owner's reads, or with the zero ballot that objects are absent. A promise counts as soon as it is in
    /// memory, durable or not, so there is nothing to wait for.
    /// </summary>
    private void OnConfirm(Confirm confirm)
    {
        List<Refused>? refused = null;
        for (var index = 0; index < confirm.Places.Count; index++)
        {
            var place = confirm.Places[index];
            if (!place.Ballot.IsZero && !Validation.IsPlace(place, confirm.From))
            {
                _refused++;
                return;
            }

            // A row that was restored from another replica's state has decided slots, but may have no ballot.
            var row = _table.Find(place.Object);
            if (row.Ballot > place.Ballot || (place.Ballot.IsZero && row.Last > 0))
            {
                (refused ??= []).Add(new Refused(index, place.Object, row.Ballot));
            }
        }

        _context.Links.Send(confirm.From, new Confirmed(_self, confirm.Start, confirm.Round, refused ?? []));
    }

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

                Promise(prepare);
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
        ("watched", _tracked.Count),
        ("unwritten", _unwritten),
        ("rejected", _rejected),
        ("refused", _refused),
        ("no_room", _noRoom));

    /// <summary>A round on its way to the disk.</summary>
    private sealed record Voted(Accepts Accepts, IReadOnlyList<Refused> Refused);

    /// <summary>If the object is still in this state at the deadline, its proposer has abandoned it.</summary>
    private readonly record struct TrackedObject(
        ObjectKey Object, long Decided, Ballot Ballot, TimeSpan Since, TimeSpan Until);
}
