using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>How a client finds the members of its cluster.</summary>
internal sealed record MemberOptions
{
    /// <summary>
    /// Whether the configured addresses are contact points, at which a replica may announce another address. Those in
    /// the replicas' own file are not, because a different name there means that DNS is stale.
    /// </summary>
    public bool HasContactPoints { get; init; }

    /// <summary>Whether the client also uses addresses that it was not given.</summary>
    public bool LearnsMembers { get; init; } = true;

    /// <summary>The client's zone. Null means the first address's zone if it has an ID, or else the nearest.</summary>
    public int? Zone { get; init; }

    /// <summary>Whether the client was given no read mode, and so uses the cluster's.</summary>
    public bool LearnsReadMode { get; init; }

    /// <summary>The route to one replica, for a client with its own actor system; null for none.</summary>
    public LoopbackRoute? Route { get; init; }

    /// <summary>The first-seen cluster ID, if the client shares it with others; otherwise null.</summary>
    public ClusterChoice? Choice { get; init; }

    public static MemberOptions Of(PaxiSettings settings) =>
        new() { LearnsMembers = settings.Section.GetBoolean("client.learn-members", true) };
}

/// <summary>A replica and the address of its actor system.</summary>
internal readonly record struct Member(ReplicaId Id, Address Address)
{
    private const ushort UnknownZone = ushort.MaxValue;

    /// <summary>The emulated time that a message takes in each direction. It is zero on a real network.</summary>
    public TimeSpan Delay { get; init; }

    public bool HasId => Id.Zone != UnknownZone;

    /// <summary>Stands for the ID of a contact point until the cluster has reported it.</summary>
    /// <param name="index">The position of the contact point, from 0. The IDs have the same order as text.</param>
    public static ReplicaId Placeholder(int index) => new(UnknownZone, (ushort)(100 + index));
}

/// <summary>The default read mode that a client uses from now on.</summary>
internal sealed record LearnedReadMode(ReadMode Mode) : INoSerializationVerificationNeeded;

/// <summary>The replicas that a client uses from now on, starting with those of its zone. It is never empty.</summary>
internal sealed record MemberList(ImmutableArray<Member> Members) : INoSerializationVerificationNeeded;
