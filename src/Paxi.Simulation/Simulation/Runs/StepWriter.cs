using System.Globalization;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Writes what the roles report about their logs as JSON Lines, for an external checker. <c>spec/README.md</c>
/// describes the format. It is registered as a check only to observe the same events.
/// </summary>
internal sealed class StepWriter(TextWriter output) : Check
{
    private readonly HashSet<(string Log, Ballot Ballot)> _promised = [];

    public override string Name => "steps";

    public override string Source => "spec/README.md";

    /// <summary>
    /// Writes the first line. It has the settings and not the quorums, so that the checker derives those independently.
    /// </summary>
    public void Describe(SimulatedCluster cluster, RunOptions options, Workload workload) => Write(new
    {
        algorithm = cluster.Protocol.Name,
        seed = options.Seed,
        zones = cluster.Replicas[^1].Zone,
        nodes = cluster.Replicas.Max(static replica => replica.Node),
        replicas = cluster.Replicas.Length,
        q1 = cluster.Settings.GetInt("quorum.q1"),
        q2 = cluster.Settings.GetInt("quorum.q2"),
        fz = ReplicaStart.ConfiguredEpoch(cluster.Protocol, cluster.Replicas, cluster.Settings).Placement?.Default
            .ZoneFaultsAmong(cluster.Replicas) ?? PlacementSettings.ZoneFaultsWithoutPlacement(cluster.Settings),
        fn = cluster.Settings.GetInt("grid.fn"),
        rows = cluster.Settings.GetBoolean("grid.rows"),
        placement = PlacementSettings.ForBootstrap(cluster.Settings) is { Rules.IsEmpty: false },
        transactions = workload.Transactions > 0,
    });

    public override void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums) =>
        Write(new { step = "start", replica = $"{replica}", epoch = epoch.Number });

    public override void LostDisk(ReplicaId replica) => Write(new { step = "lose disk", replica = $"{replica}" });

    public override void Promised(ReplicaId replica, string log, Ballot ballot)
    {
        _promised.Add((log, ballot));
        Write(new { step = "promise", replica = $"{replica}", log, ballot = $"{ballot}" });
    }

    /// <summary>A key that is created in a range gets an owner in a ballot that nobody has promised for it.</summary>
    public override void Led(ReplicaId replica, string log, Ballot ballot)
    {
        var step = log.Length > 0 && !_promised.Contains((log, ballot)) ? "create" : "lead";
        Write(new { step, replica = $"{replica}", log, ballot = $"{ballot}" });
    }

    public override void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, BatchView batch) =>
        Write(new { step = "vote", replica = $"{replica}", log, ballot = $"{ballot}", slot, batch = Show(batch) });

    public override void Decided(ReplicaId replica, string log, long slot, BatchView batch) =>
        Write(new { step = "decide", replica = $"{replica}", log, slot, batch = Show(batch) });

    private static string Show(BatchView batch) =>
        batch.IsNoOp ? "no-op" : batch.Digest.ToString("x32", CultureInfo.InvariantCulture);

    private void Write<T>(T line) => output.WriteLine(JsonSerializer.Serialize(line));
}
