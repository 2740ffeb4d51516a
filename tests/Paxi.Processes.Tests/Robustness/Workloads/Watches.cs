using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>One client writes and deletes keys, and the other watches them along with keys that never change.</summary>
internal sealed class Watches : Workload
{
    private const int Keys = 3;

    private readonly WatchEventCheck _events;
    private readonly IdleKeyCheck _idle;
    private readonly KeyWatchCheck? _gaps;
    private volatile bool _hasBegun;
    private volatile bool _isWriting = true;
    private int _writes;

    public Watches(Round round)
        : base(round, "watches")
    {
        _events = Attach(new WatchEventCheck(round.Cluster.Topology.HasTotalOrder));
        _idle = Attach(new IdleKeyCheck());
        _gaps = round.Cluster.Topology.HasTotalOrder ? null : Attach(new KeyWatchCheck(history: null));
    }

    /// <summary>Without a total order, a zone that is cut off as a whole keeps its watchers.</summary>
    public override bool MustProgress => base.MustProgress
        && !(Round.Cluster.Topology is { HasTotalOrder: false, ZoneSize: 1 }
            && Round.Cluster.Listed.Any(replica => replica.State == NodeState.Isolated));

    protected override IEnumerable<Func<CancellationToken, Task>> Steps => [WatchAsync, WriteAsync];

    /// <summary>Writes the keys that do not change during the watch, and deletes one of them.</summary>
    public async Task PrepareAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(key => Round.SetAsync(Key($"idle/{key}"), "idle")));
        await Round.DeleteAsync(Key("idle/0"));
        _idle.Is(Key("idle/0"), null);
        for (var key = 1; key < Keys; key++)
        {
            _idle.Is(Key($"idle/{key}"), "idle");
        }
    }

    public void StopWriting() => _isWriting = false;

    /// <summary>Describes how the watcher is behind the store, or returns null if it is current.</summary>
    public async Task<string?> FindLagAsync()
    {
        var stored = await Task.WhenAll(Enumerable.Range(0, Keys).Select(number => Key($"{number}"))
            .Select(async key => (key, await Round.Client.GetStringAsync(key))));
        lock (Gate)
        {
            return _events.FindLag(stored);
        }
    }

    private string Key(string name) => Round.Key($"watched/{name}");

    private async Task WriteAsync(CancellationToken stop)
    {
        if (!_hasBegun || !_isWriting)
        {
            return;
        }

        var key = Key($"{++_writes % Keys}");
        var value = _writes % 4 == 0 ? null : $"{_writes}";
        Record(() => _events.Sent(key, value));
        try
        {
            await (value is null ? (Task)Round.Client.DeleteAsync(key, stop) : Round.Client.SetAsync(key, value, stop));
            Record(() => _events.Acknowledged(key, value));
        }
        catch (PaxiFailedException)
        {
            Record(() => _events.Refused(key, value));
            throw;
        }
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        try
        {
            await foreach (var batch in Round.OtherClient.WatchBatchesAsync(KeyRange.Prefix(Key("")), new(), stop))
            {
                _hasBegun = true;
                foreach (var change in batch.Changes)
                {
                    Record(() => Receive(change));
                }
            }
        }
        catch (PaxiException fault) when (_hasBegun && !stop.IsCancellationRequested)
        {
            throw new ExpectationException($"A watch did not survive the events: {fault.Message}");
        }
    }

    private void Receive(KeyChange change)
    {
        if (!_idle.TryCheck(change))
        {
            _events.Received(change);
            _gaps?.Received(watcher: 1, change);
            Succeeded();
        }
    }

    private void Record(Action observe)
    {
        lock (Gate)
        {
            observe();
        }
    }
}
