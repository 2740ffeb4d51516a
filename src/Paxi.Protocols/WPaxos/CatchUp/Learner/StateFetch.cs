using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Fetches the states of objects in which this replica has missed slots. Each object is requested from one replica at a
/// time, and one message covers many objects. If a replica is silent or has nothing newer, the next one is tried. An
/// unsuccessful round over all replicas is followed by a pause, and the object is dropped after several rounds. A
/// replica that is ahead reveals that again, through the next decision or its table.
/// </summary>
internal sealed class StateFetch(ReplicaContext context, TimeSpan timeout)
{
    public const int MaxPerRequest = 64;

    private const int MaxRequestBytes = 1 << 20;
    private const int MaxWanted = 1 << 15;
    private const int MaxInFlight = 256;
    private const int MaxRounds = 6;

    /// <summary>After this many timeouts, a saturated link has delivered or omitted a state.</summary>
    private const int MaxQueuedTimeouts = 24;

    /// <summary>The lowest estimate for a state. One request fills the window until sizes are known.</summary>
    private const int MinStateBytes = CongestionWindow.InitialBytes / MaxPerRequest;

    private readonly Dictionary<ObjectKey, Wanted> _wanted = [];
    private readonly List<Wanted> _order = [];
    private readonly int _self = context.Quorums.IndexOf(context.Self);

    /// <summary>The number of replicas that can be asked.</summary>
    private readonly int _peerCount = context.Members.Length - (context.Quorums.IndexOf(context.Self) >= 0 ? 1 : 0);

    /// <summary>The number of objects in the last requests, and of answers since then.</summary>
    private (int Asked, int Answered) _lastRequests;

    /// <summary>Prepares and votes wait behind the states on a slow link, so few of them are in flight there.</summary>
    private readonly CongestionWindow _window = new(timeout);

    /// <summary>The average size of the recent states, which is the estimate for those in flight.</summary>
    private long _averageStateBytes;

    public int Count => _wanted.Count;

    public int InFlight { get; private set; }

    /// <summary>
    /// Whether to request more immediately. Half of the last answers suffice, so that an unanswered object does not
    /// delay the others. Scanning all objects after every answer would cost too much.
    /// </summary>
    public bool ShouldRequestMore =>
        Count > 0 && (InFlight == 0 || 2 * _lastRequests.Answered >= Math.Max(_lastRequests.Asked, MaxPerRequest));

    /// <summary>The number of objects for which the queue had no room, or which no replica sent.</summary>
    public long Dropped { get; private set; }

    public bool Wants(ObjectKey key) => _wanted.ContainsKey(key);

    /// <summary>
    /// Schedules a fetch of the object's state at that slot or later, first from that replica and not before that time.
    /// Does nothing if the queue is full.
    /// </summary>
    public void Want(ObjectKey key, long slot, ReplicaId peer, TimeSpan due)
    {
        if (_wanted.TryGetValue(key, out var wanted))
        {
            if (slot > wanted.Slot)
            {
                (wanted.Slot, wanted.Ahead) = (slot, PeerIndexOf(peer));
            }

            if (!wanted.IsInFlight && due < wanted.Due)
            {
                (wanted.Due, wanted.Peer) = (due, PeerIndexOf(peer));
            }
        }
        else if (_wanted.Count >= MaxWanted)
        {
            Dropped++;
        }
        else if (_peerCount > 0)
        {
            wanted = new Wanted(key) { Slot = slot, Peer = PeerIndexOf(peer), Ahead = PeerIndexOf(peer), Due = due };
            _wanted.Add(key, wanted);
            _order.Add(wanted);
        }
    }

    /// <summary>Lets the object's fetch pass those that wait for a saturated link.</summary>
    public void Prioritize(ObjectKey key) => _wanted.GetValueOrDefault(key)?.HasPriority = true;

    /// <summary>Measures an answer. Call it before the state is restored, which ends its fetch.</summary>
    public void Measure(ObjectState state, TimeSpan now)
    {
        _averageStateBytes += (state.SizeHint - _averageStateBytes) / 4;
        if (_wanted.TryGetValue(state.Place.Object, out var wanted) && wanted.IsInFlight)
        {
            var askedAt = wanted.Due - timeout;
            _window.OnAnswered(state.SizeHint, wanted.Position * _averageStateBytes, (now - askedAt).Ticks, now.Ticks);
        }
    }

    /// <summary>Ends the object's fetch if this executed slot is at least the wanted one.</summary>
    public void Reached(ObjectKey key, long slot)
    {
        if (_wanted.Count > 0 && _wanted.TryGetValue(key, out var wanted) && slot >= wanted.Slot)
        {
            Remove(wanted);
        }
    }

    /// <summary>
    /// Handles a state from that replica. If a later slot has been wanted since the request, the replica that has it is
    /// asked immediately, because this request will get no further answer.
    /// </summary>
    public void Answered(ObjectKey key, ReplicaId peer, TimeSpan now, LearnerTable table)
    {
        _lastRequests.Answered++;
        if (_wanted.TryGetValue(key, out var wanted) && wanted.IsInFlight && context.Members[wanted.Peer] == peer)
        {
            (wanted.Peer, wanted.Due) = (wanted.Ahead, now + timeout);
            context.Links.Send(context.Members[wanted.Peer], new StateRequest(context.Self, [table.Find(key)]));
        }
    }

    /// <summary>Sends the requests that are due.</summary>
    public void Ask(TimeSpan now, LearnerTable table)
    {
        var requests = new List<Place>?[context.Members.Length];
        var keptCount = 0;
        _lastRequests = default;
        for (var index = 0; index < _order.Count; index++)
        {
            var wanted = _order[index];
            if (!wanted.IsRemoved && wanted.Due <= now && !MayBeQueuedOnLink(wanted, now))
            {
                Ask(wanted, now, table, requests);
            }

            if (!wanted.IsRemoved)
            {
                _order[keptCount++] = wanted;
            }
        }

        _order.RemoveRange(keptCount, _order.Count - keptCount);
        for (var member = 0; member < requests.Length; member++)
        {
            if (requests[member] is { Count: > 0 } places)
            {
                context.Links.Send(context.Members[member], new StateRequest(context.Self, places));
            }
        }
    }

    private void Ask(Wanted wanted, TimeSpan now, LearnerTable table, List<Place>?[] requests)
    {
        if (wanted.IsInFlight)
        {
            wanted.IsInFlight = false;
            InFlight--;
            wanted.Peer = NextPeer(wanted.Peer);
            wanted.FailedRequests++;
            if (wanted.FailedRequests >= MaxRounds * _peerCount)
            {
                Remove(wanted);
                Dropped++;
                return;
            }

            if (wanted.FailedRequests % _peerCount == 0)
            {
                wanted.Due = now + (2 * timeout);
                return;
            }
        }

        var request = requests[wanted.Peer] ??= [];
        var place = table.Find(wanted.Object);
        var mustWait = !wanted.HasPriority && IsCongested(wanted.Peer, now);
        if (InFlight < MaxInFlight && !mustWait && request.Count < MaxPerRequest
            && (request.Count == 0 || WPaxosWire.SizeOf(request) + WPaxosWire.SizeOf(place) <= MaxRequestBytes))
        {
            request.Add(place);
            wanted.IsInFlight = true;
            wanted.Due = now + timeout;
            wanted.Position = ++InFlight;
            _lastRequests.Asked++;
        }
    }

    private bool IsCongested(int peer, TimeSpan now) =>
        InFlight * Math.Max(_averageStateBytes, MinStateBytes) >= _window.LimitAt(now.Ticks)
        && context.Saturation.MayBeQueued(now, now, context.Members[peer]);

    private bool MayBeQueuedOnLink(Wanted wanted, TimeSpan now) => wanted.IsInFlight
        && now - wanted.Due < MaxQueuedTimeouts * timeout
        && context.Saturation.MayBeQueued(wanted.Due - timeout, now, context.Members[wanted.Peer]);

    private void Remove(Wanted wanted)
    {
        _wanted.Remove(wanted.Object);
        wanted.IsRemoved = true;
        if (wanted.IsInFlight)
        {
            wanted.IsInFlight = false;
            InFlight--;
        }
    }

    private int PeerIndexOf(ReplicaId peer) =>
        context.Quorums.IndexOf(peer) is >= 0 and var index && index != _self ? index : NextPeer(_self);

    private int NextPeer(int member)
    {
        var next = (member + 1) % context.Members.Length;
        return next == _self ? (next + 1) % context.Members.Length : next;
    }

    private sealed class Wanted(ObjectKey key)
    {
        public ObjectKey Object { get; } = key;

        public long Slot { get; set; }

        public int Peer { get; set; }

        /// <summary>The member that is known to have the slot.</summary>
        public int Ahead { get; set; }

        /// <summary>When to send the request or, while it is in flight, when to try the next replica.</summary>
        public TimeSpan Due { get; set; }

        public bool IsInFlight { get; set; }

        public bool HasPriority { get; set; }

        /// <summary>How many objects were in flight when it was requested, including itself.</summary>
        public int Position { get; set; }

        /// <summary>The number of requests that returned nothing.</summary>
        public int FailedRequests { get; set; }

        public bool IsRemoved { get; set; }
    }
}
