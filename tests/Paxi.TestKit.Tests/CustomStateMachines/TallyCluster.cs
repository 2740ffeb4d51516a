using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>Simulated replicas of <see cref="Tally"/> in the middle of an upgrade, numbered from 1.</summary>
internal sealed class TallyCluster : IDisposable
{
    /// <param name="old">Those that do not know <c>bonus</c>.</param>
    public TallyCluster(
        string algorithm, int[] old, ClusterOptions? options = null, Func<IStateMachine>? oldMachine = null)
    {
        Cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm),
                (options ?? new ClusterOptions()) with { StateMachine = static () => new Tally(true) });
        Array.ForEach(old, node => Cluster.Machines[Id(node)] = oldMachine ?? (static () => new Tally(false)));

        // An old replica refuses commands that the others execute, which the checks report as a violation.
        Cluster.Tolerates = old.Length > 0 ? Tolerated.Everything : Tolerated.Nothing;
        Cluster.Start();
    }

    public SimulatedCluster Cluster { get; }

    public IEnumerable<string> Errors => Cluster.World.Failures.Select(static failure => failure.Message);

    /// <summary>The different states that the replicas hold, in the order of their ids.</summary>
    public string[] States => [.. Cluster.Replicas.Select(StateOf).Distinct()];

    public static ReplicaId Id(int node) => new(1, (ushort)node);

    public static Invoke Command(string text) => new(Encoding.UTF8.GetBytes(text), IsReadOnly: text == "sum");

    public string Do(string command) => MachineCluster.Show(Cluster.AddClient().Execute(Command(command)));

    /// <summary>From the state of that replica alone.</summary>
    public string ReadAt(int node) =>
        MachineCluster.Show(Cluster.AddClient([Id(node)]).Execute(Command("sum") with { Mode = ReadMode.Any }));

    public string? Of(int node, string name, string role = KernelRoles.Machine) =>
        Cluster.StatusOf(Id(node))!.Find(role, name);

    public void Wait(double seconds) => Cluster.World.Run(static () => false, TimeSpan.FromSeconds(seconds));

    /// <summary>Restarts leaders until that one leads.</summary>
    public void Elect(int node)
    {
        for (var tries = 0; tries < 40 && Do("sum") is not null && Cluster.Leader != Id(node); tries++)
        {
            var leader = Cluster.Node(Cluster.Leader!.Value);
            leader.Crash();
            Wait(2);
            leader.Start();
            Wait(1);
        }

        Xunit.Assert.Equal(Id(node), Cluster.Leader);
    }

    public void Dispose() => Cluster.Dispose();

    private string StateOf(ReplicaId replica) => string.Concat(
        (Cluster.Ledger.Parts.Count == 0 ? [null] : Cluster.Ledger.Parts.Cast<string?>())
        .Select(log => Encoding.UTF8.GetString(Cluster.Ledger.SnapshotOf(replica, log).GetValueOrDefault().Span)));
}
