using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Watches a range from zone 2 with the client's cursor, and records the events as text.</summary>
internal sealed class KeyListener
{
    private readonly SimulatedClient _client;
    private readonly KeyCursor _cursor;
    private readonly SimulatedCluster _cluster;

    /// <param name="replicas">In the order in which it asks them; by default all, descending.</param>
    public KeyListener(StoreCluster store, KeyRange range, long fromRevision = 0, string[]? replicas = null)
        : this(store.Cluster, range, fromRevision, replicas)
    {
    }

    public KeyListener(
        SimulatedCluster cluster, KeyRange range, long fromRevision = 0, string[]? replicas = null,
        bool wantsPrevious = false)
    {
        _client = cluster.AddClient(
            replicas?.Select(static id => ReplicaId.Parse(id)) ?? cluster.Replicas.Reverse(), zone: 2);
        (_cursor, _cluster) = (new KeyCursor(range, fromRevision) { WantsPrevious = wantsPrevious }, cluster);
        Continue();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
    }

    public List<string> Heard { get; } = [];

    public List<KeyChange> Changes { get; } = [];

    public HashSet<ReplicaId?> Replicas { get; } = [];

    public bool HasBegun => _cursor.HasStarted;

    /// <summary>Whether the replica has marked the last page as stale.</summary>
    public bool IsStale { get; private set; }

    public Reply? Failure { get; private set; }

    private void Continue()
    {
        var command = _cursor.Next(channel: 1);
        _client.Send(command, reply =>
        {
            if (reply.Outcome != Outcome.Done && !_cursor.Survives(command, reply))
            {
                Failure = reply;
                if (reply.Store is null)
                {
                    _cluster.World.ScheduleOnce(KeyCursor.PollInterval, Continue);
                }

                return;
            }

            IsStale = command is ReadChanges ? WatchHold.CutOffRanges(reply) > 0 : IsStale;
            var batch = _cursor.Take(reply) ?? new WatchBatch([], 0);
            Replicas.UnionWith(reply.Outcome == Outcome.Done ? [reply.Leader] : []);
            Changes.AddRange(batch.Changes);
            Heard.AddRange(batch.HasGap ? ["gap"] : batch.Changes.Select(static change =>
                $"{change.Key} {change.Revision} {change.Entry?.Text}{(change.HasGap ? " gap" : "")}"));
            if (_cursor.Pauses)
            {
                _cluster.World.ScheduleOnce(KeyCursor.PollInterval, Continue);
                return;
            }

            Continue();
        });
    }
}
