using System.Collections.Concurrent;
using Akka.Actor;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Live;

/// <summary>The actors of replicas by path, without the number of an incarnation, so that they outlast restarts. Thread-safe.</summary>
internal sealed class ReplicaPaths(ActorSystem system)
{
    private const int MaxKept = 1024;

    private readonly ConcurrentDictionary<(Address, string), IActorRef> _kept = new();

    /// <param name="replica">May be this one.</param>
    /// <param name="name">Below <c>/user</c>.</param>
    public IActorRef Of(ReplicaAddress replica, string name)
    {
        if (_kept.Count > MaxKept)
        {
            _kept.Clear();
        }

        return _kept.GetOrAdd((replica.Remote, name), Resolve);
    }

    private IActorRef Resolve((Address Address, string Name) place) =>
        ((ExtendedActorSystem)system).Provider.ResolveActorRef($"{place.Address}/user/{place.Name}");
}
