namespace Paxi.Actors.Remoting;

/// <summary>The names by which processes find and recognize each other. They are part of the wire format.</summary>
internal static class ActorNames
{
    /// <summary>The actor that receives everything that peers and clients send to a replica.</summary>
    public const string Links = "links";

    /// <summary>The actor that supervises a replica's roles and reports its status.</summary>
    public const string Replica = "replica";

    /// <summary>The client actor with which a server serves its HTTP and etcd ports.</summary>
    public const string Client = "client";

    /// <summary>A server's client actor that uses only the server's own replica.</summary>
    public const string LocalClient = "local-client";

    /// <summary>The actor system of a standalone client.</summary>
    public const string ClientSystem = "paxi-client";

    /// <summary>The temporary actor system in which a joining node asks for the epoch.</summary>
    public const string JoinSystem = "paxi-join";
}
