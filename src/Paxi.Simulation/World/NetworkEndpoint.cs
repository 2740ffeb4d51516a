using Akka.Actor;

namespace Paxi.TestKit.World;

/// <summary>
/// A replica or a client on a <see cref="SimulatedNetwork"/>. It persists across restarts of its actor system.
/// </summary>
public sealed class NetworkEndpoint
{
    private IActorRef? _links;

    internal NetworkEndpoint(string name, int index, int zone, SimulatedSystem system)
    {
        Name = name;
        Index = index;
        Zone = zone;
        System = system;
    }

    /// <summary>A replica's id, or the name of a client.</summary>
    public string Name { get; }

    /// <summary>The position in the order of registration.</summary>
    public int Index { get; }

    public int Zone { get; internal set; }

    /// <summary>
    /// The system in which the endpoint currently runs. While the endpoint is down, this is a dead system.
    /// </summary>
    public SimulatedSystem System { get; private set; }

    /// <summary>Models the CPU time of messages; null if they take none.</summary>
    internal MessageProcessor? Processor { get; set; }

    /// <summary>Limits a replica's outgoing bandwidth; null for a client.</summary>
    internal Uplink? Uplink { get; set; }

    public override string ToString() => Name;

    internal void Move(SimulatedSystem system)
    {
        System = system;
        _links = null;
    }

    internal void SetLinks(IActorRef links) => _links = links;

    /// <summary>
    /// The actor that receives the replica's messages: the registered one, or else <c>/user/links</c> if it exists.
    /// </summary>
    internal IActorRef? FindLinks()
    {
        if (_links is null)
        {
            var provider = ((ExtendedActorSystem)System.ActorSystem).Provider;
            var found = provider.ResolveActorRef(new RootActorPath(provider.DefaultAddress) / "user" / "links");
            if (found is not MinimalActorRef)
            {
                _links = found;
            }
        }

        return _links;
    }
}
