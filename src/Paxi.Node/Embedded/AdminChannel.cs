using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.Common;
using Paxi.Node.Configuration;

namespace Paxi.Node.Embedded;

/// <summary>
/// Connects to the replicas that have no REST port, over Akka.Remote. Its actor system starts with the first request.
/// Thread-safe.
/// </summary>
/// <param name="route">Replaces the address of one replica; null for none.</param>
internal sealed class AdminChannel(PaxiSettings settings, LoopbackRoute? route = null) : IAsyncDisposable
{
    /// <summary>The timeout for one response. For the first one, it includes the handshake.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private readonly Lazy<ActorSystem> _system = new(() =>
    {
        var config = SystemConfiguration.Client(settings, LocalHost.TowardsOrAny(settings.Replicas));
        var system = SystemConfiguration.Start(PaxiClient.SystemName, settings, AkkaLog.Off.WithFallback(config));
        route?.ApplyTo(system);
        return system;
    });

    /// <summary>The second channel to a replica that may be on this machine. This instance owns it.</summary>
    public AdminChannel? Loopback { private get; init; }

    private ReplicaId? RoutedReplica => route?.Replica.Id;

    /// <summary>Whether the addresses are forwarded ports, at which any replica of the cluster may answer.</summary>
    public bool IsForwarded { get; init; }

    /// <summary>Creates a channel to only the replica at the end of a route.</summary>
    public static AdminChannel Over(LoopbackRoute route, PaxiSettings settings) =>
        new(settings with { Replicas = [route.Replica] }, route);

    /// <summary>Null unless this replica has also answered at a loopback address.</summary>
    public AdminChannel? FindLoopback(ReplicaId replica) => Loopback?.RoutedReplica == replica ? Loopback : null;

    /// <summary>
    /// Identifies the replica first, so that a change is sent only to the right one, and so that a replica that is down
    /// does not cause an unknown outcome.
    /// </summary>
    /// <param name="timeout">Null for <see cref="DefaultTimeout"/>.</param>
    /// <exception cref="AdminException">The replica cannot be asked.</exception>
    public async Task<AdminConnection> ConnectAsync(
        ReplicaAddress replica, TimeSpan? timeout, CancellationToken cancellation)
    {
        var (roster, info) = await FindAsync(replica, timeout, cancellation);

        // Only changes take this route, after the REST address of a server has forbidden them.
        info = route is not null && info.ServesChanges ? info with { ServesAdmin = true } : info;
        return new AdminConnection(_system.Value, roster, Checked(info, replica));
    }

    /// <summary>Also works with a server that has a REST port. The caller must check the cluster ID.</summary>
    /// <exception cref="AdminException">The replica cannot be asked.</exception>
    public async Task<ClusterInfo> DescribeAsync(
        ReplicaAddress replica, TimeSpan? timeout, CancellationToken cancellation) =>
        (await FindAsync(replica, timeout, cancellation)).Info;

    private async Task<(IActorRef Roster, ClusterInfo Info)> FindAsync(
        ReplicaAddress replica, TimeSpan? timeout, CancellationToken cancellation)
    {
        var (system, limit) = (_system.Value, timeout ?? DefaultTimeout);
        var address = IsForwarded ? OpenContact(system, replica.Remote) : replica.Remote;
        var dialled = replica with { Remote = ContactRoutes.Of(system).To(replica.Remote) };
        try
        {
            if (await RosterLookup.FindAsync(system, address, limit, cancellation) is { } roster
                && await RosterLookup.DescribeAsync(roster, limit, cancellation) is { } info)
            {
                return (roster, info);
            }
        }
        catch (AskTimeoutException)
        {
            throw await FindRejectionAsync(dialled.Remote, cancellation)
                ?? AdminException.TimedOut(AdminOutcome.Silent, limit);
        }

        if (await FindRejectionAsync(dialled.Remote, cancellation) is { } rejection)
        {
            throw rejection;
        }

        var listens = await Listeners.ListensAsync(dialled, cancellation) == true;
        throw new AdminException(
            AdminOutcome.Unreachable,
            listens ? "the port is open, but no replica answers; it may be starting, or need TLS" : "cannot connect");
    }

    /// <summary>A replica drops messages for another address than its own, unless a channel readdresses them.</summary>
    private static Address OpenContact(ActorSystem system, Address contact)
    {
        RemoteAccess.Find(system)?.IsClientAlone = true;
        ContactRoutes.Of(system).SetContacts([contact]);
        return ContactChannel.At(contact, 0, contact.System);
    }

    public async ValueTask DisposeAsync()
    {
        await (Loopback?.DisposeAsync() ?? ValueTask.CompletedTask);
        if (_system.IsValueCreated)
        {
            await _system.Value.Terminate();
        }
    }

    private ClusterInfo Checked(ClusterInfo info, ReplicaAddress replica)
    {
        if (!info.ServesAdmin && !info.ServesBackups)
        {
            throw new AdminException(AdminOutcome.Unreachable, "its replica has not started yet");
        }

        var isForeign = ClusterIdSetting.Read(settings.Section) is > 0 and var expected
            && info.Deployment != 0 && info.Deployment != expected;
        var mismatch = isForeign ? $"cluster ID mismatch: it has {DeploymentIdentity.Show(info.Deployment)}"
            : info.From != replica.Id && !IsForwarded ? $"replica {info.From} answers at its address"
            : null;
        return mismatch is null ? info : throw new AdminException(AdminOutcome.Unreachable, mismatch);
    }

    /// <summary>Null unless one side has rejected the other's token, certificate or name.</summary>
    private async Task<AdminException?> FindRejectionAsync(Address address, CancellationToken cancellation)
    {
        if (RemoteAccess.Find(_system.Value)?.Rejection is not { } rejection)
        {
            return null;
        }

        // The transport remembers only the last rejection, which may be that of another replica.
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(DefaultTimeout);
        var answer = await ContactRoutes.Of(_system.Value).ProbeAsync(address, sendsToken: true, timeout.Token);
        return answer is { IsDenied: true } ? new AdminException(AdminOutcome.Denied, rejection.Message)
            : rejection.Concerns(address) ? new AdminException(AdminOutcome.Unreachable, rejection.Message)
            : null;
    }
}
