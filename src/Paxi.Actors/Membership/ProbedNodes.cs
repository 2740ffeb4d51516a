using Akka.Actor;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Membership;

/// <summary>Interprets the probe of a port for a node of this cluster.</summary>
internal static class ProbedNodes
{
    /// <summary>A process of another cluster at the address proves as much as a refused connection does.</summary>
    public static bool IsNodeGone(this Probed probed, ActorSystem system) =>
        probed.IsRefused || ClusterIds.Find(system)?.IsForeign(probed.Address) == true;
}
