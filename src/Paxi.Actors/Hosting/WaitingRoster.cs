using Akka.Actor;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Answers the questions of other nodes while this one has not started its replica, so that empty nodes can find each
/// other. It runs at the path that the replica's address book uses later.
/// </summary>
internal sealed class WaitingRoster : ReceiveActor
{
    public WaitingRoster(Func<ClusterInfo> describe) =>
        Receive<string>(static text => text == ClusterInfo.Question, _ => Sender.Tell(describe().ToJson()));

    /// <param name="describe">Must be thread-safe.</param>
    public static Props Props(Func<ClusterInfo> describe) => Akka.Actor.Props.Create(() => new WaitingRoster(describe));
}
