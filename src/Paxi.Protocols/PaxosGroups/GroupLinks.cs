using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>The links of one Paxos group, which tag each message with its number (see GroupMessages.cs).</summary>
internal sealed class GroupLinks(byte group, ReplicaId self, ImmutableArray<ReplicaId> replicas, ILinks links) : ILinks
{
    private readonly Dictionary<Type, IActorRef?> _routes = [];
    private ReplicaContext? _roles;
    private volatile IActorRef? _commitListener;

    /// <summary>Gets a copy of each <see cref="Commit"/> that is delivered, also from this replica's leader.</summary>
    public IActorRef? CommitListener
    {
        get => _commitListener;
        set => _commitListener = value;
    }

    /// <summary>Called once, when all roles of the group exist.</summary>
    public void Attach(ReplicaContext roles) => _roles = roles;

    public void Send(ReplicaId to, IWireMessage message)
    {
        if (to != self)
        {
            links.Send(to, Wrap(message));
        }
        else if (!TryDeliver(message))
        {
            throw new InvalidOperationException($"{message.GetType().Name} is not a message of a group's roles");
        }
    }

    public void Broadcast(IWireMessage message)
    {
        var grouped = Wrap(message);
        foreach (var replica in replicas)
        {
            if (replica != self)
            {
                links.Send(replica, grouped);
            }
        }
    }

    /// <summary>Delivers a message to its role in this group. Returns false if there is no such role.</summary>
    public bool TryDeliver(IWireMessage message)
    {
        var role = RoleOf(message.GetType());
        role?.Tell(message, ActorRefs.NoSender);
        if (message is Commit)
        {
            CommitListener?.Tell(message, ActorRefs.NoSender);
        }

        return role is not null;
    }

    private IWireMessage Wrap(IWireMessage message) =>
        message is HandoverNote ? new GroupedHandover(new Grouped(group, message)) : new Grouped(group, message);

    private IActorRef? RoleOf(Type type)
    {
        // Roles may run on more than one thread when the configuration says so.
        lock (_routes)
        {
            if (!_routes.TryGetValue(type, out var role))
            {
                var roles = _roles ?? throw new InvalidOperationException("the roles of the group have not started");
                role = PaxosGroupsWire.Carried.RoleOf(type) is { } name ? roles.FindRole(name) : null;
                _routes.Add(type, role);
            }

            return role;
        }
    }
}
