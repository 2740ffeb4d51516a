using System.Diagnostics.Metrics;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Node.Hosting;

/// <summary>
/// Reports leader changes, and counts the replica's events for the meter <c>Paxi</c>. It is called on the hot path, so
/// it only increments fields, which are read when the metrics are collected.
/// </summary>
internal sealed class NodeObserver : IReplicaObserver, IDisposable
{
    private readonly Meter _meter = new("Paxi");
    private readonly IReplicaObserver _host;
    private readonly Action<Ballot> _led;
    private long _votes;
    private long _slots;
    private long _commands;
    private long _leaderships;
    private long _restores;

    /// <param name="host">Is told of each epoch.</param>
    /// <param name="led">Called when the replica becomes the leader.</param>
    public NodeObserver(ReplicaId replica, IReplicaObserver host, Action<Ballot> led)
    {
        _host = host;
        _led = led;
        var tag = new KeyValuePair<string, object?>("replica", replica.ToString());
        Counter("paxi.votes", "{vote}", "Votes made durable", () => Interlocked.Read(ref _votes));
        Counter("paxi.slots.executed", "{slot}", "Slots applied to the state machine", () => Interlocked.Read(ref _slots));
        Counter("paxi.commands.executed", "{command}", "Commands applied to the state machine", () => Interlocked.Read(ref _commands));
        Counter("paxi.leaderships", "{ballot}", "Times this replica won phase 1", () => Interlocked.Read(ref _leaderships));
        Counter("paxi.snapshots.restored", "{snapshot}", "Snapshots restored", () => Interlocked.Read(ref _restores));

        void Counter(string name, string unit, string text, Func<long> value) =>
            _meter.CreateObservableCounter(name, () => new Measurement<long>(value(), tag), unit, text);
    }

    /// <summary>Raised with a description of what a sweep reclaims, when this replica requests its epoch.</summary>
    public event Action<string>? Sweeping;

    public bool NamesLogs => false;

    /// <remarks>Only a sweep that retires sessions has no objects.</remarks>
    public void Sweeps(ReplicaId replica, long epoch, IReadOnlyList<ObjectKey> objects) =>
        Sweeping?.Invoke(objects.Count > 0 ? $"{objects.Count} deleted keys and locks" : "idle client sessions");

    public void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums) => _host.Began(replica, epoch, quorums);

    public void Promised(ReplicaId replica, string log, Ballot ballot) { }

    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) => _votes++;

    public void Led(ReplicaId replica, string log, Ballot ballot)
    {
        _leaderships++;
        if (log.Length == 0)
        {
            // Only the leader of the single log is reported, because the owners of objects change constantly.
            _led(ballot);
        }
    }

    public void Decided(ReplicaId replica, string log, long slot, Batch batch) { }

    public void Executed(ReplicaId replica, string log, long slot, Batch batch)
    {
        _slots++;
        _commands += batch.Count;
    }

    public void Restored(ReplicaId replica, string log, long slot) => _restores++;

    public void Accepted(ReplicaId replica, Instance instance, Ballot ballot, Batch batch, IReadOnlyCollection<InstanceRange> dependencies) => _votes++;

    public void Executed(ReplicaId replica, Instance instance, Batch batch)
    {
        _slots++;
        _commands += batch.Count;
    }

    public void Restored(ReplicaId replica, IReadOnlyCollection<InstanceRange> executed) => _restores++;

    public void Dispose() => _meter.Dispose();
}
