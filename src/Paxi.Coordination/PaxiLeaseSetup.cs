using Akka.Actor.Setup;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Coordination;

/// <summary>The way to the store for the leases of an actor system whose HOCON has no section <c>client</c>.</summary>
public sealed class PaxiLeaseSetup : Setup
{
    /// <summary>A client of the leases' own, which ends after the actor system.</summary>
    public PaxiLeaseSetup(PaxiConnectionOptions connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        Connection = connection;
    }

    /// <summary>
    /// A client that the application disposes of, after the actor system. It must not live in that system: leases are released
    /// while that is being shut down.
    /// </summary>
    public PaxiLeaseSetup(IPaxiClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        Client = client;
    }

    internal PaxiConnectionOptions? Connection { get; }

    internal IPaxiClient? Client { get; }
}
