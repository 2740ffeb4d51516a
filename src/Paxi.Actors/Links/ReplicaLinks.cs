using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// The <see cref="ILinks"/> of a replica's roles. A message to the replica itself goes directly to its role, and any
/// other goes to the <see cref="LinksActor"/>.
/// </summary>
/// <param name="start">
/// The number of this start of the roles, by which the links drop the late messages of earlier roles. It is 0 for the
/// epochs actor, which outlives the roles.
/// </param>
internal sealed class ReplicaLinks(ReplicaId self, IActorRef links, WireRegistry registry, ulong start) : ILinks
{
    private readonly Dictionary<Type, IActorRef> _routes = [];
    private ReplicaContext? _roles;

    /// <summary>The replica calls this once, when all roles of the context exist.</summary>
    public void Attach(ReplicaContext roles) => _roles = roles;

    public void Send(ReplicaId to, IWireMessage message)
    {
        if (to == self)
        {
            LocalRoleFor(message.GetType()).Tell(message, ActorRefs.NoSender);
        }
        else
        {
            links.Tell(new LinksActor.Outbound(to, message, start), ActorRefs.NoSender);
        }
    }

    public void Broadcast(IWireMessage message) =>
        links.Tell(new LinksActor.Outbound(null, message, start), ActorRefs.NoSender);

    private IActorRef LocalRoleFor(Type type)
    {
        // Roles may run concurrently if the configuration replaces paxi.dispatcher.
        lock (_routes)
        {
            if (!_routes.TryGetValue(type, out var role))
            {
                var name = registry.RoleOf(type)
                    ?? throw new InvalidOperationException($"{type.Name} is not a registered message");
                role = (_roles ?? throw new InvalidOperationException("the roles have not started")).Role(name);
                _routes.Add(type, role);
            }

            return role;
        }
    }
}
