using System.Runtime.InteropServices;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Announces the decisions of the owner actors: to the local roles at the end of the burst, and to the peers with the
/// next round or shortly after.
/// </summary>
internal sealed class Announcer(RouterContext router)
{
    /// <summary>Announcements for the same members are sent immediately once they reach this size.</summary>
    private const int MaxBytes = 256 << 10;

    private readonly List<(Proposal Proposal, bool IsOwn)> _decided = [];

    /// <summary>Keyed by the members that were asked for a vote.</summary>
    private readonly Dictionary<VoteSet, Announcements> _announcements = [];

    /// <summary>For each member, as in <see cref="Announced"/>.</summary>
    private readonly ulong[] _checksums = new ulong[router.Replica.Members.Length];

    private readonly Queue<ExecuteDecided> _sent = new();

    /// <summary>The decisions that may not have reached the learner.</summary>
    public Proposal[] Unexecuted() =>
        [.. _sent.SelectMany(static sent => sent.Proposals), .. _decided.Select(static decided => decided.Proposal)];

    public void OnDecided(DecidedInOrder decided)
    {
        _decided.Add((decided.Proposal, decided.IsOwn));
        router.Flusher.Queue();
        var announcements = CollectionsMarshal.GetValueRefOrAddDefault(_announcements, decided.Told, out _) ??= new();
        announcements.Add(decided.Proposal, toOthers: decided.Told != router.Neighbours.All);
        if (announcements.Bytes >= MaxBytes)
        {
            Announce(decided.Told, announcements);
        }
        else if (!router.Timers.IsTimerActive(AnnounceDue.Instance))
        {
            router.Timers.StartSingleTimer(AnnounceDue.Instance, AnnounceDue.Instance, router.Options.AnnounceDelay);
        }
    }

    /// <summary>
    /// Notifies the acceptor before the learner, so that the acceptor already knows the decisions when the learner's
    /// messages reach it.
    /// </summary>
    public void TellOwnRoles()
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
            var run = new List<Proposal>();
            for (; from < _decided.Count && _decided[from].IsOwn == isOwn; from++)
            {
                run.Add(_decided[from].Proposal);
            }

            var execute = new ExecuteDecided(run, isOwn);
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
        if (!_announcements.TryGetValue(targets, out var waiting) || waiting.PlaceBytes == 0
            || waiting.PlaceBytes > Math.Min(MaxBytes, room))
        {
            return [];
        }

        var places = waiting.TakePlaces();
        AddToChecksums(targets, places[0]);
        return places;
    }

    public void AnnounceAll()
    {
        // A peer that finds a gap asks the learner, which must know these decisions by then.
        TellOwnRoles();
        foreach (var (told, announcements) in _announcements)
        {
            Announce(told, announcements);
        }

        _announcements.Clear();
        SendChecksums();
    }

    private void SendChecksums()
    {
        // Without a cluster ID, a voter may run release 0.1.0, which counts each unknown message as an error.
        if (router.Replica.Epoch.Identity is null || router.Quorums.IndexOf(router.Self) is not (>= 0 and var self))
        {
            return;
        }

        var round = router.NextRound();
        var messages = Array.ConvertAll(_checksums, sum => new Announced(router.Self, router.Start, round, sum));
        foreach (var member in router.Neighbours.All.Without(self))
        {
            router.Replica.Links.Send(router.Replica.Members[member], messages[member]);
        }

        router.Tell(WPaxosRoles.Peers, new AnnouncedHere(messages));
    }

    private void AddToChecksums(VoteSet members, Place first)
    {
        var term = Announced.Term(first);
        foreach (var member in members)
        {
            _checksums[member] += term;
        }
    }

    private void Announce(VoteSet told, Announcements announcements)
    {
        var places = announcements.TakePlaces();
        var proposals = announcements.TakeProposals();
        var self = router.Quorums.IndexOf(router.Self);
        for (var (from, count) = (0, 0); from < places.Count; from += count)
        {
            count = WPaxosWire.CountFitting(places, from, places.Count, VoteRounds.MaxBytes, WPaxosWire.SizeOf);
            router.Send(told.Without(self), new DecidedUpTo(router.Self, places.GetRange(from, count)));
            AddToChecksums(told, places[from]);
        }

        for (var (from, count) = (0, 0); from < proposals.Count; from += count)
        {
            count = WPaxosWire.CountFitting(
                proposals, from, proposals.Count, VoteRounds.MaxBytes, static proposal => proposal.Size);
            var others = router.Neighbours.All.Except(told).Without(self);
            router.Send(others, new Decided(router.Self, proposals.GetRange(from, count)));
            AddToChecksums(others, proposals[from].Place);
        }
    }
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

    /// <param name="proposal">Decided, and so is everything before it.</param>
    /// <param name="toOthers">Whether there are members that were not asked.</param>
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

    /// <summary>Only the last place of an object counts.</summary>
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
