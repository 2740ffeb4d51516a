using Akka.Actor;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>Describes a node that has not started its replica, at the path of the replica's address book.</summary>
internal sealed class WaitingRoster : ReceiveActor
{
    public WaitingRoster(Func<ClusterInfo> describe) =>
        Receive<string>(static text => text == ClusterInfo.Question, _ => Sender.Tell(describe().ToJson()));

    /// <param name="describe">Must be thread-safe.</param>
    public static Props Props(Func<ClusterInfo> describe) => Akka.Actor.Props.Create(() => new WaitingRoster(describe));
}
