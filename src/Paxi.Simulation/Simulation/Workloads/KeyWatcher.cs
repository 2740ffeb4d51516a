using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>Watches a range with the client's own <see cref="KeyCursor"/>, until it is stopped.</summary>
/// <param name="received">Takes each batch, with the command whose reply caused it.</param>
internal sealed class KeyWatcher(
    SimulatedCluster cluster, SimulatedClient client, KeyRange range, Action<StoreCommand, WatchBatch> received)
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromMilliseconds(200);

    private readonly KeyCursor _cursor = new(range, fromRevision: 0);

    public KeyRange Range => range;

    public bool HasStarted => _cursor.HasStarted;

    public bool IsStopped { get; set; }

    /// <summary>The replica whose feed it opened last; null before that, and if it polls.</summary>
    public ReplicaId? Replica { get; private set; }

    /// <summary>Called before each first scan, when <see cref="Replica"/> is known.</summary>
    public Action? Starting { get; set; }

    /// <inheritdoc cref="RunOptions.MisreadWatch"/>
    public Func<StoreResult, StoreResult>? Misread { get; init; }

    public void Continue()
    {
        if (IsStopped)
        {
            return;
        }

        var command = _cursor.Next(channel: 1);
        client.SendOutsideHistory(command, reply =>
        {
            if (command is ReadChanges { FromRevision: 0 } && reply.Store is not null)
            {
                Replica = reply.Outcome == Outcome.Done ? reply.Leader : null;
                (HasStarted ? null : Starting)?.Invoke();
            }

            if (HasStarted && Misread is not null && reply.Store is { } result)
            {
                reply = reply with { Store = Misread(result) };
            }

            if ((reply.Outcome == Outcome.Done || _cursor.Survives(command, reply)) && _cursor.Take(reply) is { } batch)
            {
                received(command, batch);
            }

            var pause = reply.Outcome != Outcome.Done ? s_retryInterval
                : _cursor.Pauses ? KeyCursor.PollInterval : s_interval;
            cluster.World.ScheduleOnce(pause, Continue);
        });
    }
}
