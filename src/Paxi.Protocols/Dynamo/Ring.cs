using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Consistent hashing: each voter has several positions on a ring, its virtual nodes, and the ring is divided into
/// equal partitions (Dynamo, section 4.2, and the second strategy of 6.2).
/// </summary>
internal class Ring
{
    public const int Partitions = 256;

    /// <summary>The top 8 bits of a 64-bit hash select one of the 256 partitions.</summary>
    private const int PartitionShift = 56;

    private readonly ulong[] _points;
    private readonly ReplicaId[] _voterAtPoint;

    public Ring(ImmutableArray<ReplicaId> voters, int virtualNodes)
    {
        Voters = voters.Length;
        (_points, _voterAtPoint) = (new ulong[Voters * virtualNodes], new ReplicaId[Voters * virtualNodes]);
        for (var index = 0; index < _points.Length; index++)
        {
            _voterAtPoint[index] = voters[index / virtualNodes];
            _points[index] = StableHash.Mix(((ulong)_voterAtPoint[index].Packed << 32) | (uint)(index % virtualNodes));
        }

        Array.Sort(_points, _voterAtPoint);
    }

    public int Voters { get; }

    public static int PartitionOf(ObjectKey key) => PartitionOf(StableHash.Of(key));

    public static int PartitionOf(ulong hash) => (int)(hash >> PartitionShift);

    /// <summary>All voters in clockwise order, but with one voter of every zone before any zone's second.</summary>
    public virtual ReplicaId[] PreferenceList(int partition)
    {
        ReplicaId[] clockwise = [.. Clockwise(partition).Distinct().Take(Voters)];
        return [.. clockwise.OrderBy(voter =>
            clockwise.TakeWhile(other => other != voter).Count(other => other.Zone == voter.Zone))];
    }

    /// <summary>The voters of all virtual nodes, clockwise from the start of the partition.</summary>
    protected IEnumerable<ReplicaId> Clockwise(int partition)
    {
        var found = Array.BinarySearch(_points, (ulong)partition << PartitionShift);
        return Enumerable.Range(found < 0 ? ~found : found, _points.Length)
            .Select(at => _voterAtPoint[at % _points.Length]);
    }
}
