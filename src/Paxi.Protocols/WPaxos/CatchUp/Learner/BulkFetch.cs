using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Fetches the states of many objects from the replicas that have listed them (the sources), with several answers of a
/// bounded size in flight. Objects that a source does not send go to <see cref="StateFetch"/>, which also asks other
/// replicas. The queues are bounded, because an object is queued at most once for each source, and callers add more
/// only when earlier ones have arrived.
/// </summary>
internal sealed class BulkFetch(ReplicaContext context, WPaxosOptions options, LearnerTable table, StateFetch fetch)
{
    public const int MaxPerRequest = 2048;

    /// <summary>
    /// The size limit for one state. A message also ends with the object that takes it past this size.
    /// </summary>
    public const int MaxBytes = 512 << 10;

    /// <summary>The limit for requests in flight to one source. The answers fill at most half a link's queue.</summary>
    private const int MaxRequests = 8;

    /// <summary>
    /// Clients may wait for objects in <see cref="StateFetch"/>, so this class fills it only this far.
    /// </summary>
    private const int MaxSingleFetches = 4 * StateFetch.MaxPerRequest;

    /// <summary>An answer that takes more retransmit intervals has waited in a queue, which delays votes too.</summary>
    private const int SlowIntervals = 3;

    private const int TimeoutIntervals = 8;

    private readonly List<Source> _sources = [];
    private long _requests;

    public int Count => _sources.Sum(static source => source.Slots.Count);

    /// <summary>The number of objects that were dropped because their source was lost.</summary>
    public long Dropped { get; private set; }

    /// <summary>The objects that are wanted, here or singly.</summary>
    public MissedObjects Missed { get; } = new(context, options);

    /// <summary>Whether the object is still being fetched, in bulk or singly.</summary>
    public bool Wants(ObjectKey key) => fetch.Wants(key) || _sources.Exists(source => source.Slots.ContainsKey(key));

    /// <summary>Queues the objects for <see cref="Ask"/>. The peer has their states at these slots or later.</summary>
    public void Want(ReplicaId peer, IReadOnlyList<Place> places, TimeSpan now)
    {
        var areFew = Count + fetch.Count + places.Count <= StateFetch.MaxPerRequest;
        if (Find(peer) is not { } source)
        {
            _sources.Add(source = new Source(peer));
        }

        foreach (var place in places)
        {
            Missed.Add(place, peer, isListed: true, now);
            if (areFew || fetch.Wants(place.Object))
            {
                fetch.Want(place.Object, place.Slot, peer, now);
            }
            else if (!IsExpected(place))
            {
                source.Add(place);
                Missed.OnQueuedInBulk(place);
            }
        }
    }

    /// <summary>Call this after the states of the answer are restored, and then <see cref="Ask"/>.</summary>
    public void OnAnswer(BulkStates answer, TimeSpan now)
    {
        if (Find(answer.From) is not { } source)
        {
            return;
        }

        (source.IsSilent, source.WaitsSince) = (false, now);
        if (!source.Requests.Remove(answer.Number, out var request))
        {
            return;
        }

        var asked = request.Places;
        var isSlow = now - request.SentAt > SlowIntervals * options.RetransmitInterval;
        source.Window = Math.Clamp(source.Window + (isSlow ? -1 : 1), 1, MaxRequests);
        source.PerRequest = Math.Clamp(
            2 * (answer.Handled < asked.Count ? answer.Handled : source.PerRequest), 1, MaxPerRequest);
        for (var index = 0; index < asked.Count; index++)
        {
            if (!TryFinish(source, asked[index].Object))
            {
                (index < answer.Handled ? source.Omitted : source.Queued).Enqueue(asked[index].Object);
            }
        }
    }

    /// <summary>
    /// Drops what is queued for replicas that send neither answers nor heartbeats. Perhaps no other replica has those
    /// objects, and asking for each would take minutes. A comparison lists them again where they exist.
    /// </summary>
    public void DropLostSources(VoteSet reached)
    {
        foreach (var source in _sources.Where(
            source => source.IsSilent && !reached.Contains(context.Quorums.IndexOf(source.Id))))
        {
            Dropped += source.Slots.Count;
            source.Slots.Clear();
            source.Queued.Clear();
            source.Omitted.Clear();
        }
    }

    /// <summary>Sends the requests that are due, including those of <see cref="StateFetch"/>.</summary>
    public void Ask(TimeSpan now)
    {
        foreach (var source in _sources)
        {
            CheckTimeout(source, now);
            while (!source.IsSilent && source.Requests.Count < source.Window && NextPlaces(source) is [_, ..] places)
            {
                Send(source, places, now);
            }

            while (fetch.Count < MaxSingleFetches
                && (source.Omitted.TryDequeue(out var key) || (source.IsSilent && source.Queued.TryDequeue(out key))))
            {
                if (source.Slots.Remove(key, out var slot) && slot > table.Executed(key))
                {
                    fetch.Want(key, slot, source.Id, now);
                }
            }
        }

        fetch.Ask(now, table);
    }

    private void CheckTimeout(Source source, TimeSpan now)
    {
        var silence = now - context.Saturation.TimeoutStart(source.WaitsSince, source.Id);
        if (source.Requests.Count == 0 || source.Slots.Count == 0
            || silence < TimeoutIntervals * options.RetransmitInterval)
        {
            return;
        }

        foreach (var place in source.Requests.Values.SelectMany(static request => request.Places))
        {
            source.Queued.Enqueue(place.Object);
        }

        source.Requests.Clear();
        (source.IsSilent, source.Window) = (true, 1);

        // The answer to an empty request shows when the replica is back.
        Send(source, [], now);
    }

    private void Send(Source source, List<Place> places, TimeSpan now)
    {
        source.WaitsSince = source.Requests.Count == 0 ? now : source.WaitsSince;
        source.Requests[++_requests] = (places, now);
        context.Links.Send(source.Id, new BulkStateRequest(context.Self, _requests, places));
    }

    private List<Place> NextPlaces(Source source)
    {
        var (places, bytes) = (new List<Place>(), 0);
        while (places.Count < source.PerRequest && bytes < MaxBytes && source.Queued.TryDequeue(out var key))
        {
            if (key.Length > MaxBytes)
            {
                source.Omitted.Enqueue(key);
            }
            else if (!TryFinish(source, key))
            {
                places.Add(table.Find(key));
                bytes += WPaxosWire.SizeOf(places[^1]);
            }
        }

        return places;
    }

    private bool TryFinish(Source source, ObjectKey key) =>
        table.Executed(key) >= source.Slots[key] && source.Slots.Remove(key);

    private bool IsExpected(Place place) =>
        _sources.Exists(source => !source.IsSilent && source.Slots.GetValueOrDefault(place.Object) >= place.Slot);

    private Source? Find(ReplicaId id) => _sources.Find(source => source.Id == id);

    private sealed class Source(ReplicaId id)
    {
        public ReplicaId Id => id;

        /// <summary>The wanted slots. Each of these objects is either queued, omitted, or in one request.</summary>
        public Dictionary<ObjectKey, long> Slots { get; } = [];

        public Queue<ObjectKey> Queued { get; } = new();

        /// <summary>The objects whose states are too large for an answer, or which the replica lacks.</summary>
        public Queue<ObjectKey> Omitted { get; } = new();

        /// <summary>The requests in flight, by number.</summary>
        public SortedDictionary<long, (List<Place> Places, TimeSpan SentAt)> Requests { get; } = [];

        /// <summary>How many requests may be in flight. It grows with each quick answer.</summary>
        public int Window { get; set; } = 1;

        /// <summary>The number of objects to request, which is about twice as many as fit into an answer.</summary>
        public int PerRequest { get; set; } = MaxPerRequest;

        /// <summary>The time of the last answer, or of the oldest request in flight if that is later.</summary>
        public TimeSpan WaitsSince { get; set; }

        /// <summary>Whether the last request has timed out.</summary>
        public bool IsSilent { get; set; }

        public void Add(Place place)
        {
            if (!Slots.TryGetValue(place.Object, out var slot))
            {
                Queued.Enqueue(place.Object);
            }

            Slots[place.Object] = Math.Max(slot, place.Slot);
        }
    }
}
