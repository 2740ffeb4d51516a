using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The offers of this replica to erase the keys of range deletes, and their outcomes (DeleteMessages.cs). It answers
/// the clients that accept them. The outcomes pass to the next epoch in memory.
/// <code>
/// Open     → Sweeping   a client accepts the offer, and the sweeper is idle
/// Sweeping → Proposed   the participants have sealed, and the epoch that erases the keys is requested
/// Proposed → Ended      the next epoch shows whether the keys were erased
/// Open, Sweeping → Ended, with no key erased
/// </code>
/// </summary>
internal sealed class EraseOffers
{
    /// <summary>Older offers are forgotten.</summary>
    private const int MaxOffers = 256;

    /// <summary>The limit of offers that hold a list of keys. Only one of them can succeed in an epoch.</summary>
    private const int MaxOpen = 4;

    private readonly ReplicaContext _context;
    private readonly OrderedDictionary<ulong, Offer> _offers;

    public EraseOffers(ReplicaContext context)
    {
        _context = context;
        _offers = context.KeptFromLastEpoch<OrderedDictionary<ulong, Offer>>(nameof(EraseOffers)) ?? [];
        foreach (var (sweep, offer) in _offers.ToArray())
        {
            if (ErasedBefore(context.Epoch, sweep, offer.State) is { } count)
            {
                _offers[sweep] = new Offer(offer.Range) { State = new Ended(count) };
            }
            else
            {
                _offers.Remove(sweep);
            }
        }
    }

    /// <summary>An open offer that a client has accepted; null if there is none.</summary>
    public (ulong Sweep, IReadOnlyList<DeadKey> Keys)? Accepted =>
        _offers.FirstOrDefault(static pair => pair.Value is { State: Open, Waiting: not null })
            is (var sweep, { State: Open open })
            ? (sweep, open.Keys)
            : null;

    public void Keep() => _context.KeepForNextEpoch(nameof(EraseOffers), _offers);

    public void Answer(EraseRequest request, EraseResult result) =>
        _context.Role(KernelRoles.Gateway).Tell(request.Answer(result), ActorRefs.NoSender);

    public EraseOffer Add(ulong sweep, KeyRange range, IReadOnlyList<DeadKey> keys)
    {
        foreach (var oldest in _offers.Values.Where(static offer => offer.State is Open).SkipLast(MaxOpen - 1))
        {
            End(oldest);
        }

        if (_offers.Count == MaxOffers)
        {
            _offers.RemoveAt(0);
        }

        _offers.Add(sweep, new Offer(range) { State = new Open(keys) });
        return new EraseOffer(_context.Self, sweep);
    }

    /// <summary>Answers a request that accepts an offer, or keeps it until the outcome is known.</summary>
    public void OnAccepted(EraseRequest request, EraseOffer accepted)
    {
        // The client's permissions were checked for the range of its command.
        if (accepted.Driver != _context.Self || !_offers.TryGetValue(accepted.Sweep, out var offer)
            || offer.Range != request.Command.Range)
        {
            Answer(request, new EraseResult.Forgotten());
        }
        else if (offer.State is Ended(var count))
        {
            Answer(request, new EraseResult.Ended(count));
        }
        else
        {
            offer.Waiting = request;
        }
    }

    public void OnStarted(ulong sweep) => _offers[sweep].State = new Sweeping();

    public void OnProposed(ulong sweep, long epoch, int count) =>
        _offers.GetValueOrDefault(sweep)?.State = new Proposed(epoch, count);

    /// <summary>Call this when the replica will never ask for the epoch of a sweep.</summary>
    public void OnCancelled(ulong sweep)
    {
        if (_offers.TryGetValue(sweep, out var offer))
        {
            End(offer);
        }
    }

    /// <summary>
    /// Keeps the waiting clients from timing out while a sweep waits for a voter, which takes a bounded time. The
    /// decision of an epoch does not, so it has no such answer.
    /// </summary>
    public void OnTick()
    {
        foreach (var offer in _offers.Values)
        {
            if (offer is { State: Open, Waiting: not null })
            {
                End(offer);
            }
            else if (offer.State is Sweeping)
            {
                AnswerWaiting(offer, new EraseResult.Running());
            }
        }
    }

    /// <summary>The keys that an offer of an earlier epoch has erased; null if this epoch does not show that.</summary>
    private static int? ErasedBefore(Epoch epoch, ulong sweep, State state) => state switch
    {
        Ended ended => ended.Count,
        Proposed proposed when epoch.Generation.SweepId == sweep => proposed.Count,

        // The replica has skipped an epoch, and a later sweep has replaced the ID.
        Proposed proposed when epoch.Generation.SweptEpoch > proposed.Epoch => null,
        Proposed proposed when epoch.Number < proposed.Epoch => null,
        _ => 0,
    };

    private void End(Offer offer)
    {
        offer.State = new Ended(0);
        AnswerWaiting(offer, new EraseResult.Ended(0));
    }

    private void AnswerWaiting(Offer offer, EraseResult result)
    {
        if (offer.Waiting is { } request)
        {
            offer.Waiting = null;
            Answer(request, result);
        }
    }

    private sealed record Offer(KeyRange Range)
    {
        public required State State { get; set; }

        /// <summary>The last unanswered request that has accepted the offer.</summary>
        public EraseRequest? Waiting { get; set; }
    }

    private abstract record State;

    private sealed record Open(IReadOnlyList<DeadKey> Keys) : State;

    private sealed record Sweeping : State;

    private sealed record Proposed(long Epoch, int Count) : State;

    private sealed record Ended(int Count) : State;
}
