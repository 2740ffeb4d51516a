using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// A client of <see cref="WorkloadKind.Scans"/> that has sweeps delete the keys which the other clients write and scan.
/// An accepted offer enters the history as one delete of each key that it may erase. The deletes of the keys that it
/// leaves have failed.
/// </summary>
internal sealed class RangeEraser : IRunClient
{
    /// <summary>Each delete has a client number of its own, above those of all other clients.</summary>
    private const long FirstClient = 2_000_000_000;
    private const int MaxOffers = 40;

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedClient _client;
    private readonly SeededRandom _random;
    private readonly Func<bool> _isRunning;

    /// <summary>The token of each delete in the history, and whether the sweep has erased its key.</summary>
    private readonly Dictionary<ulong, Dictionary<string, (int Token, bool IsErased)>> _deletes = [];
    private long _nextClient = FirstClient;
    private int _offers;

    /// <param name="isRunning">Whether the other clients are still working.</param>
    public RangeEraser(SimulatedCluster cluster, SimulatedClient client, SeededRandom random, Func<bool> isRunning)
    {
        _cluster = cluster;
        _client = client;
        _random = random;
        _isRunning = isRunning;
        cluster.Lives.Deletes.Deleted += OnDeleted;
        ScheduleNext();
    }

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    private static UInt128 DigestOf(int token) => new(ulong.MaxValue, (ulong)token);

    private void ScheduleNext() =>
        _cluster.World.ScheduleOnce(FaultPlan.Horizon * (_random.NextDouble() / MaxOffers), AskForOffer);

    private void AskForOffer()
    {
        IsDone = ++_offers > MaxOffers || !_isRunning();
        if (IsDone)
        {
            return;
        }

        var command = new EraseKeys(KeyRange.Prefix(_random.Next(4) == 0 ? "k1" : "k"));
        _client.SendOutsideHistory(command, reply =>
        {
            if (reply.Store is EraseResult.Listed { Offer: { } offer })
            {
                // A delay lets the other clients write the listed keys.
                var delay = TimeSpan.FromMilliseconds(_random.Next(3) == 0 ? _random.Next(100) : 0);
                _cluster.World.ScheduleOnce(delay, () => Accept(command with { Offer = offer }, offer.Sweep));
            }
            else
            {
                ScheduleNext();
            }
        });
    }

    private void Accept(EraseKeys command, ulong sweep)
    {
        _client.SendOutsideHistory(command, reply => OnReply(command, sweep, reply));
        if (_deletes.TryAdd(sweep, []))
        {
            foreach (var key in _cluster.Lives.Deletes.CandidatesOf(sweep))
            {
                var token = _cluster.History.Invoke(_nextClient++, OperationKind.Delete, key);
                _cluster.Order.Issue(token, DigestOf(token));
                _deletes[sweep].Add(key, (token, IsErased: false));
            }
        }
    }

    private void OnDeleted(ulong sweep, string key)
    {
        if (_deletes[sweep].TryGetValue(key, out var delete))
        {
            _deletes[sweep][key] = delete with { IsErased = true };
            _cluster.Order.TakeEffect(DigestOf(delete.Token), _cluster.History.LastTime);
        }
    }

    private void OnReply(EraseKeys command, ulong sweep, Reply reply)
    {
        if (reply.Store is EraseResult.Running)
        {
            _cluster.World.ScheduleOnce(TimeSpan.Zero, () => Accept(command, sweep));
            return;
        }

        var isKnown = reply.Store is EraseResult.Ended;
        Ends[(int)(isKnown ? Outcome.Done : Outcome.Unknown)]++;
        foreach (var (token, isErased) in _deletes[sweep].Values)
        {
            if (!isKnown)
            {
                _cluster.History.Unknown(token);
            }
            else if (isErased)
            {
                _cluster.History.Complete(token);
            }
            else
            {
                _cluster.History.Fail(token);
            }
        }

        ScheduleNext();
    }
}
