using System.Collections.Concurrent;
using Akka.Actor;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Live;

/// <summary>References to replicas' actors by path, without a UID, so they survive restarts. Thread-safe.</summary>
internal sealed class ReplicaPaths(ActorSystem system)
{
    private const int MaxCached = 1024;

    private readonly ConcurrentDictionary<(Address, string), IActorRef> _cache = new();

    /// <param name="replica">Any replica, including this one.</param>
    /// <param name="name">The actor's name under <c>/user</c>.</param>
    public IActorRef Of(ReplicaAddress replica, string name)
    {
        if (_cache.Count > MaxCached)
        {
            _cache.Clear();
        }

        return _cache.GetOrAdd((replica.Remote, name), Resolve);
    }

    private IActorRef Resolve((Address Address, string Name) place) =>
        ((ExtendedActorSystem)system).Provider.ResolveActorRef($"{place.Address}/user/{place.Name}");
}
