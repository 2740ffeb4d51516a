using Paxi.TestKit.Simulation;

namespace Shop;

/// <summary>The base class that an application would write for its tests.</summary>
public abstract class ShopSpec : ClusterSpec
{
    protected static readonly Set Write = new("k", "v");
    protected static readonly Get Read = new("k");

    /// <summary>For a real deadline that must be met, also on a busy machine.</summary>
    protected static readonly TimeSpan Generous = Seconds(60);

    protected ShopSpec()
    {
        Cluster = StartCluster("paxos", seed: 7);
        Store = Cluster.Client();
    }

    protected SimulatedCluster Cluster { get; }

    protected IActorRef Store { get; }

    protected static TimeSpan Seconds(double count) => TimeSpan.FromSeconds(count);

    protected static Props AccountProps(IActorRef store) => Props.Create(() => new Account(store));

    protected IActorRef Counter(Func<Task> work) => ActorOf(() => new AsyncCounter(Store, work));

    protected void StartHeartbeat(IActorRef listener) => ActorOf(() => new Heartbeat(Store, listener));

    /// <summary>Lets an actor start a task, and pipe its result to the test.</summary>
    protected void Pipe<T>(Func<Task<T>> work) =>
        ActorOf(actor => actor.ReceiveAny((_, context) => work().PipeTo(context.Sender))).Tell("start");
}
