using Akka.Actor;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Decides from a replica's description whether it may get the requests of this system's client. The rules are those
/// that <see cref="ClusterGate"/> applies to a handshake. Thread-safe.
/// </summary>
/// <param name="pin">Null if the system hosts a replica, whose cluster is then the expected one.</param>
internal sealed class ExpectedCluster(ExtendedActorSystem system, ClusterPin? pin)
{
    /// <summary>The cluster ID of the system's replica; 0 while it has none.</summary>
    public ulong Own { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    private ulong Id => pin?.Id ?? Own;

    public bool Accepts(ClusterInfo replica)
    {
        if (Id is not 0 and var id)
        {
            return replica.Deployment == id;
        }

        // That replica may still become part of any cluster.
        if (replica.Epoch is null)
        {
            return false;
        }

        // A client pins an ID before it uses a cluster that has one.
        if (pin is not null)
        {
            return replica.Deployment == 0;
        }

        // A replica without an ID has lost its journal or is joining, so its own cluster knows its address.
        var own = PeerInfo.NameOf(system.Provider.DefaultAddress);
        return replica.Replicas.Any(listed => PeerInfo.NameOf(listed.Remote) == own);
    }

    /// <summary>Pins a cluster if none is pinned yet, and compares the replica's with it.</summary>
    /// <returns>The error if the replica is, or may be, in another cluster; otherwise null.</returns>
    public async Task<string?> CompareAsync(Address address, ClusterInfo replica)
    {
        if (replica.Deployment == 0)
        {
            return null;
        }

        if (pin is { IsOpen: true })
        {
            var info = new PeerInfo(replica.Deployment, AddressesOf(replica), IsClient: false);
            if (await pin.ChooseAsync(address, info, ProbeAsync).ConfigureAwait(false) is { } conflict)
            {
                return conflict;
            }

            ClusterIds.Find(system)?.Refresh();
        }

        var isForeign = Id != 0 && Id != replica.Deployment;
        pin?.NoteReported(address, isForeign);
        return isForeign ? ConnectionRejection.DescribeMismatch(address, replica.Deployment, Id, pin) : null;
    }

    private static ulong AddressesOf(ClusterInfo replica) =>
        ClusterIds.HashOf(replica.Replicas.Select(static listed => listed.Remote));

    private async Task<ProbeAnswer> ProbeAsync(Address address, CancellationToken cancellation) =>
        await ReplicaLookup.FindAsync(system, address, cancellation).ConfigureAwait(false) is { Info: var replica }
            ? new ProbeAnswer(replica.Deployment == 0 ? null : replica.Deployment, AddressesOf(replica))
            : default;
}
