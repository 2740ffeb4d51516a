using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Paxi.Actors.Stamps;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

// A replica accepts no requests, protocol messages or addresses from another cluster, and does not join its
// Akka.Cluster. The connection is closed after 5 s and is then tried again. An application's own messages are never
// filtered.
//
// A node with --join and an empty journal uses the cluster ID of the replica that answers. Any other replica with an
// empty journal has no ID yet. It forwards REST and etcd requests only to replicas that list the same addresses as it
// does, or that are in the cluster in which it voted before it lost its journal. Otherwise the request times out, and
// the log and the error give the reason.

/// <summary>Distinguishes a second bootstrap of this cluster from an unrelated cluster that dials a replica.</summary>
/// <remarks>
/// Most clusters use the same replica IDs, and addresses get reassigned, so only the two together identify a replica.
/// Each <see cref="EpochIdentity"/> therefore travels with the sender's address book. A replica of another cluster is
/// related if each of the two lists the other, or if it lists every voter that has joined this cluster. The second case
/// is a cluster that has grown, and whose original replicas have bootstrapped again from their outdated file.
/// </remarks>
internal sealed class UnrelatedClusters(ReplicaId self, AkkaTransport transport)
{
    /// <summary>Returns the message in which the sender names its cluster, if there is one.</summary>
    public static EpochIdentity? FindIdentity(IReadOnlyList<IWireMessage> messages)
    {
        for (var index = 0; index < messages.Count; index++)
        {
            if (messages[index] is EpochIdentity identity)
            {
                return identity;
            }
        }

        return null;
    }

    /// <summary>This replica's value of <see cref="EnvelopeStamp.Addresses"/>.</summary>
    public ulong[] Addresses() => [.. transport.Replicas.Select(id => HashOf(id, transport.Find(id)!))];

    /// <param name="envelope">An envelope with the identity of a replica that is not in this cluster.</param>
    /// <param name="joined">The voters that have taken part in this cluster.</param>
    public bool IsUnrelated(Envelope envelope, IEnumerable<ReplicaId> joined)
    {
        var senderBook = EnvelopeStamp.TryRead(envelope.Stamp)?.Addresses ?? [];
        return !ListsReplica(senderBook, self)
            || !(ListsReplica(senderBook, envelope.From) || joined.All(voter => ListsReplica(senderBook, voter)));
    }

    private static ulong HashOf(ReplicaId id, Address address) => BinaryPrimitives.ReadUInt64LittleEndian(
        SHA256.HashData(Encoding.UTF8.GetBytes($"{id} {PeerInfo.NameOf(address)}")));

    private bool ListsReplica(IReadOnlyList<ulong> addresses, ReplicaId id) =>
        transport.Find(id) is { } address && addresses.Contains(HashOf(id, address));
}
