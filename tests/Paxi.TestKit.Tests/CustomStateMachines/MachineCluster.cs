using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>Three simulated replicas of a state machine whose commands are text, and a spare one.</summary>
internal sealed class MachineCluster : IDisposable
{
    /// <param name="third">What 3.1 runs instead.</param>
    public MachineCluster(
        string algorithm, Func<IStateMachine> machine, Func<IStateMachine>? third = null, string settings = "",
        bool isNew = false)
    {
        Cluster = new SimulatedCluster(ProtocolList.Find(algorithm), new ClusterOptions
        {
            Zones = 3,
            Nodes = 1,
            SpareZones = 1,
            StateMachine = machine,
            Settings = settings,
            IsNew = isNew,
        });
        Cluster.Machines[ReplicaId.Parse("3.1")] = third ?? machine;
        Cluster.Start();
    }

    public SimulatedCluster Cluster { get; }

    public IEnumerable<string> Errors => Cluster.World.Failures.Select(static failure => failure.Message);

    public static Invoke Command(string text) => new(Encoding.UTF8.GetBytes(text), IsReadOnly: false);

    public static string Show(Reply reply) =>
        reply.Outcome == Outcome.Done ? Encoding.UTF8.GetString(reply.Value!.Value.Span)
            : $"{reply.Outcome}: {reply.Error}";

    public SimulatedClient Client(params string[] at) => Cluster.AddClient(at.Select(static id => ReplicaId.Parse(id)));

    public string Do(string command, string at = "1.1") => Show(Client(at).Execute(Command(command)));

    public void Wait(double seconds) => Cluster.World.Run(static () => false, TimeSpan.FromSeconds(seconds));

    public void Restart(string id, Func<IStateMachine> machine)
    {
        Cluster.Machines[ReplicaId.Parse(id)] = machine;
        Cluster.Node(id).Restart();
    }

    public ReplicaStatus Status(string id) => Cluster.StatusOf(ReplicaId.Parse(id))!;

    public string? Of(string id, string name) => Status(id).Find(KernelRoles.Machine, name);

    public void Dispose() => Cluster.Dispose();
}
