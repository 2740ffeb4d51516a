using Akka.Actor.Setup;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Coordination;

/// <summary>The connection to Paxi for leases whose HOCON has no <c>client</c> section.</summary>
internal sealed class PaxiLeaseSetup : Setup
{
    /// <summary>Connects a separate client, which is disposed of after the actor system terminates.</summary>
    public PaxiLeaseSetup(PaxiConnectionOptions connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        Connection = connection;
    }

    /// <summary>
    /// Uses an existing client, which the application disposes of after the actor system terminates. The client must
    /// not run in that actor system, because leases are released during its shutdown.
    /// </summary>
    public PaxiLeaseSetup(IPaxiClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        Client = client;
    }

    internal PaxiConnectionOptions? Connection { get; }

    internal IPaxiClient? Client { get; }
}
