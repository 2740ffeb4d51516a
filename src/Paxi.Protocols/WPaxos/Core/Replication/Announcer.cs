using System.Runtime.InteropServices;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tells the local roles and the peers which slots the owner actors have decided, as follows:
/// <code>
/// the local roles        places or proposals                   at the router's next flush
/// members asked to vote  places (object, ballot and slot)      with their next round, or after a short delay
/// the other members      proposals, which have the commands    after that delay
/// </code>
/// While decisions are frequent, the delay for other zones lasts until the next heartbeat, whose packets they share.
/// The handover of a lock is announced at the next flush, because its waiters read their nearest replica.
/// So are all decisions when a peer is about to take an object, because it would otherwise propose them again.
/// </summary>
internal sealed class Announcer(RouterContext router)
{
    /// <summary>Announcements for the same members are sent immediately once they reach this size.</summary>
    private const int MaxBytes = 256 << 10;

    /// <summary>If the heartbeat interval exceeds this many announcement delays, no decision waits for it.</summary>
    private const int MaxDelaysPerHeartbeat = 10;

    private readonly List<(Proposal Proposal, bool IsOwn)> _decided = [];

    /// <summary>The unsent announcements, keyed by their targets: the members that were asked to vote.</summary>
    private readonly Dictionary<VoteSet, Pending> _announcements = [];

    /// <summary>Lets a peer detect lost announcements. A message is lost whole, so its first place suffices.</summary>
    private readonly AnnouncementChecksums _checksums = new(router);

    /// <summary>The messages to the learner, until it sets <c>IsReceived</c> on the shared instance.</summary>
    private readonly Queue<ExecuteDecided> _sent = new();

    /// <summary>Until then, announcements for other zones wait for the next heartbeat.</summary>
    private TimeSpan _batchUntil = TimeSpan.MinValue;

    private bool _awaitsHeartbeat;
    private bool _isUrgent;

    private VoteSet OwnZone => router.Neighbours.OwnZone;

    private VoteSet OtherZones => router.Neighbours.All.Except(OwnZone);

    /// <summary>The decisions that may not have reached the learner.</summary>
    public Proposal[] Unexecuted() =>
        [.. _sent.SelectMany(static sent => sent.Proposals), .. _decided.Select(static decided => decided.Proposal)];

    public void OnDecided(DecidedInOrder decided)
    {
        _decided.Add((decided.Proposal, decided.IsOwn));
        _isUrgent |=
            LockMarkers.SeemsHandover(decided.Proposal.Place.Object.Span, decided.Proposal.Batch.Payload.Span);
        router.Flusher.Queue();
        var targets = decided.Notified;
        var pending = CollectionsMarshal.GetValueRefOrAddDefault(_announcements, targets, out _) ??= new(new(), new());
        pending.Local.Add(decided.Proposal, toOthers: !OwnZone.Except(targets).IsEmpty);
        pending.Remote.Add(decided.Proposal, toOthers: !OtherZones.Except(targets).IsEmpty);
        if (Math.Max(pending.Local.Bytes, pending.Remote.Bytes) >= MaxBytes)
        {
            Announce(targets, pending.Local, OwnZone);
            Announce(targets, pending.Remote, OtherZones);
        }
        else if (!router.Timers.IsTimerActive(AnnounceDue.Instance))
        {
            router.Timers.StartSingleTimer(AnnounceDue.Instance, AnnounceDue.Instance, router.Options.AnnounceDelay);
        }
    }

    /// <summary>Makes the next flush announce all decisions, before it forwards any request.</summary>
    public void AnnounceAtFlush() => _isUrgent |= _announcements.Count > 0;

    public void OnFlush()
    {
        if (_isUrgent)
        {
            AnnounceAll();
        }
        else
        {
            TellOwnRoles();
        }
    }

    /// <summary>
    /// Notifies the acceptor before the learner, so that the acceptor already knows the decisions when the learner's
    /// messages reach it.
    /// </summary>
    private void TellOwnRoles()
    {
        while (_sent.TryPeek(out var first) && first.IsReceived)
        {
            _sent.Dequeue();
        }

        if (_decided.Count == 0)
        {
            return;
        }

        router.Tell(
            WPaxosRoles.Acceptor, new DecidedHere(_decided.ConvertAll(static decided => decided.Proposal.Place)));
        for (var from = 0; from < _decided.Count;)
        {
            var isOwn = _decided[from].IsOwn;
            var proposals = new List<Proposal>();
            for (; from < _decided.Count && _decided[from].IsOwn == isOwn; from++)
            {
                proposals.Add(_decided[from].Proposal);
            }

            var execute = new ExecuteDecided(proposals, isOwn);
            _sent.Enqueue(execute);
            router.Tell(WPaxosRoles.Learner, execute);
        }

        _decided.Clear();
    }

    /// <summary>
    /// The places to piggyback on a round to these members. If they do not fit into the given bytes, they are announced
    /// separately.
    /// </summary>
    public IReadOnlyList<Place> TakePiggybacked(VoteSet targets, int room)
    {
        if (!_announcements.TryGetValue(targets, out var waiting) || waiting.Remote.PlaceBytes == 0
            || waiting.Remote.PlaceBytes > Math.Min(MaxBytes, room))
        {
            return [];
        }

        // The round also reaches this zone's voters, and the remote places include the local ones.
        _ = waiting.Local.TakePlaces();
        var places = waiting.Remote.TakePlaces();
        _checksums.Add(targets, places[0]);
        return places;
    }

    public void OnDue()
    {
        // A decision that only this zone has voted for would be lost with the zone, so it does not wait.
        if (router.Now >= _batchUntil || _announcements.Keys.Any(targets => targets.Except(OwnZone).IsEmpty))
        {
            AnnounceAll();
            return;
        }

        TellOwnRoles();
        var informed = VoteSet.Empty;
        foreach (var (targets, pending) in _announcements)
        {
            informed = informed.Union(Announce(targets, pending.Local, OwnZone));
        }

        _checksums.Send(informed);
        _awaitsHeartbeat = true;
    }

    public void OnTick()
    {
        if (_awaitsHeartbeat)
        {
            AnnounceAll();
        }
    }

    public void AnnounceAll()
    {
        // A peer that finds a gap asks the learner, which must know these decisions by then.
        TellOwnRoles();
        foreach (var (targets, pending) in _announcements)
        {
            Announce(targets, pending.Local, OwnZone);
            Announce(targets, pending.Remote, OtherZones);
        }

        _announcements.Clear();
        _awaitsHeartbeat = false;
        _isUrgent = false;
        _checksums.Send(router.Neighbours.All);
        if (router.Options.HeartbeatInterval <= MaxDelaysPerHeartbeat * router.Options.AnnounceDelay)
        {
            _batchUntil = router.Now + router.Options.HeartbeatInterval;
        }
    }

    /// <summary>Sends places to the receivers that are targets, and whole proposals to the other receivers.</summary>
    /// <returns>The receivers to which anything was sent.</returns>
    private VoteSet Announce(VoteSet targets, Announcements announcements, VoteSet receivers)
    {
        var places = announcements.TakePlaces();
        var proposals = announcements.TakeProposals();
        var peers = receivers.Without(router.Quorums.IndexOf(router.Self));
        var voters = places.Count > 0 ? peers.Intersect(targets) : VoteSet.Empty;
        var others = proposals.Count > 0 ? peers.Except(targets) : VoteSet.Empty;
        for (var (from, count) = (0, 0); from < places.Count; from += count)
        {
            count = WPaxosWire.CountFitting(places, from, places.Count, VoteRounds.MaxBytes, WPaxosWire.SizeOf);
            router.Send(voters, new DecidedUpTo(router.Self, places.GetRange(from, count)));
            _checksums.Add(voters, places[from]);
        }

        for (var (from, count) = (0, 0); from < proposals.Count; from += count)
        {
            count = WPaxosWire.CountFitting(
                proposals, from, proposals.Count, VoteRounds.MaxBytes, static proposal => proposal.Size);
            router.Send(others, new Decided(router.Self, proposals.GetRange(from, count)));
            _checksums.Add(others, proposals[from].Place);
        }

        return voters.Union(others);
    }

    /// <param name="Local">The announcements for this replica's zone.</param>
    /// <param name="Remote">The announcements for the other zones. Their places include the local ones.</param>
    private sealed record Pending(Announcements Local, Announcements Remote);
}

/// <summary>
/// Decisions that are not yet announced to the peers. Members that were asked for a vote get the places, piggybacked on
/// the next round. The others get the proposals.
/// </summary>
internal sealed class Announcements
{
    private readonly Dictionary<ObjectKey, int> _indexes = [];
    private List<Place> _places = [];
    private List<Proposal> _proposals = [];

    /// <summary>The size of the places.</summary>
    public int PlaceBytes { get; private set; }

    /// <summary>The size of the proposals.</summary>
    public int Bytes { get; private set; }

    /// <param name="proposal">A proposal that is decided, as are all earlier slots of its object.</param>
    /// <param name="toOthers">Whether some receivers were not asked to vote, and so need the commands.</param>
    public void Add(Proposal proposal, bool toOthers)
    {
        Add(proposal.Place);
        if (toOthers)
        {
            _proposals.Add(proposal);
            Bytes += proposal.Size;
        }
    }

    public List<Place> TakePlaces()
    {
        var places = _places;
        (_places, PlaceBytes) = ([], 0);
        _indexes.Clear();
        return places;
    }

    public List<Proposal> TakeProposals()
    {
        var proposals = _proposals;
        (_proposals, Bytes) = ([], 0);
        return proposals;
    }

    /// <summary>A place implies the earlier slots of its object, so it replaces an earlier place.</summary>
    private void Add(Place place)
    {
        if (_indexes.TryGetValue(place.Object, out var index))
        {
            _places[index] = place;
        }
        else
        {
            _indexes.Add(place.Object, _places.Count);
            _places.Add(place);
            PlaceBytes += WPaxosWire.SizeOf(place);
        }
    }
}
