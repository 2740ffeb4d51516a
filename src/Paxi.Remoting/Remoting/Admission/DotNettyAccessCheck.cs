using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A replica on Akka's transport cannot have users, and does not see the handshakes of its peers. When it starts, it
/// therefore probes them as <see cref="PeerAccessCheck"/> does, on sockets of its own.
/// </summary>
internal static class DotNettyAccessCheck
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Asks until a peer answers or the system ends, and excludes the replica if they have users.</summary>
    /// <param name="cluster">The cluster ID in the replica's journal; 0 for none.</param>
    public static async Task RunAsync(
        ExtendedActorSystem system, PaxiSettings settings, ulong cluster, ClusterProtection protection)
    {
        // With Akka's own TLS settings, Paxi has neither the certificate nor the rules to verify a peer.
        var own = system.Provider.DefaultAddress;
        if (RemoteAccess.Find(system) is not null
            || own.Protocol != (settings.Tls is null ? ReplicaAddresses.Plain : ReplicaAddresses.Secure))
        {
            return;
        }

        var peers = settings.Replicas.Select(static replica => replica.Remote).Where(peer => peer != own).ToArray();
        while (peers.Length > 0 && !system.WhenTerminated.IsCompleted)
        {
            var answers = await Task.WhenAll(
                peers.Select(peer => HasUsersAsync(own, peer, settings.Tls, Timeout, cluster))).ConfigureAwait(false);

            // A single denial may come from another cluster at a reassigned address.
            if (answers.Count(static answer => answer == true) > answers.Count(static answer => answer == false))
            {
                var peer = peers[Array.IndexOf(answers, true)];
                protection.Exclude(FormattableString.Invariant($"{peer.Host}:{peer.Port}"));
            }

            if (answers.Any(static answer => answer is not null))
            {
                return;
            }

            await Task.Delay(Interval).ConfigureAwait(false);
        }
    }

    /// <returns>Null if that replica does not answer, or says that it is of another cluster.</returns>
    internal static async Task<bool?> HasUsersAsync(
        Address own, Address peer, TlsFiles? files, TimeSpan timeout, ulong cluster = 0)
    {
        using var end = new CancellationTokenSource(timeout);
        try
        {
            var frame = await SocketHandshake
                .ExchangeAsync(own, peer, files, HandshakeProbe.UnknownToken, cluster, end.Token).ConfigureAwait(false);
            return AkkaHandshake.Find(frame) is { } answer && PeerInfo.NameOf(answer.Origin) == PeerInfo.NameOf(peer)
                && PeerInfo.Find(frame) is not { IsOtherCluster: true }
                ? answer.Cookie.Length > 0
                : null;
        }
        catch (Exception fault) when (SocketHandshake.IsFailure(fault))
        {
            return null;
        }
    }
}
