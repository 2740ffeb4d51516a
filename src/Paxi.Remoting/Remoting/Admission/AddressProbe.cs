using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Finds out why an application's actor system gets no answer from an address. An actor system silently drops messages
/// for another spelling of its address, but gives its own in the handshake. Thread-safe.
/// </summary>
/// <param name="system">An actor system with remoting.</param>
/// <param name="settings">The replicas, and the certificates with which to connect.</param>
internal sealed class AddressProbe(ExtendedActorSystem system, PaxiSettings settings)
{
    private const string CheckPort = "check that a replica runs there, and that this is not its REST port";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public IReadOnlyList<Address> Addresses { get; } = [.. settings.Replicas.Select(static one => one.Remote)];

    /// <returns>Null if the actor system with exactly that address answers.</returns>
    public async Task<AddressFault?> FindFaultAsync(Address replica)
    {
        var isOnPaxisTransport = RemoteAccess.Find(system) is not null;
        if (!isOnPaxisTransport && replica.Protocol == ReplicaAddresses.Secure && settings.Tls is null)
        {
            // With Akka's own TLS settings, Paxi has neither the certificate nor the rules to verify a peer.
            return new($"{replica} has not answered; check that a replica runs there, and that the names of its "
                + "actor system and host are spelled as in its own configuration");
        }

        using var end = new CancellationTokenSource(Timeout);
        try
        {
            var name = isOnPaxisTransport
                ? (await ContactRoutes.Of(system).ProbeAsync(replica, true, end.Token).ConfigureAwait(false))?.Name
                : (await GreetAsync(replica, token: "", end.Token).ConfigureAwait(false))?.Origin;
            if (name is null)
            {
                return NoAnswer(replica);
            }

            if (PeerInfo.NameOf(name) == PeerInfo.NameOf(replica))
            {
                return null;
            }

            // A replica with users serves most of them under any name, but Paxi's transport would not connect to it.
            var isFatal = isOnPaxisTransport || await HasNoUsersAsync(replica, end.Token).ConfigureAwait(false);
            return new(OtherName(replica, name), isFatal ? AddressFaultKind.WrongName : AddressFaultKind.OtherName);
        }
        catch (Exception fault) when (fault is SocketException or AuthenticationException)
        {
            return new($"{replica} cannot be reached: {Refused.Line(fault.Message)}");
        }
        catch (Exception fault) when (SocketHandshake.IsFailure(fault))
        {
            return NoAnswer(replica);
        }
    }

    private static AddressFault NoAnswer(Address replica) => new($"no actor system answers at {replica}; {CheckPort}");

    private static string OtherName(Address replica, Address name) =>
        $"{replica} identifies itself as {Refused.Line(name.WithProtocol(replica.Protocol).ToString())}; "
        + "use that address, or a connection string, which accepts any name: "
        + $"WithPaxiClient(\"{ConnectionRejection.PeerAt(replica)}\")";

    private async Task<bool> HasNoUsersAsync(Address replica, CancellationToken end) =>
        await GreetAsync(replica, HandshakeProbe.UnknownToken, end).ConfigureAwait(false) is { Cookie.Length: 0 };

    private async Task<AkkaHandshake?> GreetAsync(Address replica, string token, CancellationToken end)
    {
        var files = replica.Protocol == ReplicaAddresses.Secure ? settings.Tls : null;
        var frame = await SocketHandshake
            .ExchangeAsync(system.Provider.DefaultAddress, replica, files, token, cluster: 0, end)
            .ConfigureAwait(false);
        return AkkaHandshake.Find(frame);
    }
}

/// <summary>Why an address gives no answer.</summary>
/// <param name="Message">One line for the user.</param>
internal sealed record AddressFault(string Message, AddressFaultKind Kind = AddressFaultKind.Silent);

/// <summary>In ascending order of how well the fault explains a client's timeout.</summary>
internal enum AddressFaultKind
{
    Silent,

    /// <summary>The actor system there has another name, but may still serve the client.</summary>
    OtherName,

    /// <summary>The actor system there has another name, and so certainly gets no command.</summary>
    WrongName,
}
