using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Maps objects to owners when the configuration fixes them. The zone is chosen by key range or by consistent hashing
/// (Karger et al., STOC 1997), and the replica in the zone by the key's hash. While that replica is suspected, the
/// others of its zone take over, and then those of the following zones.
/// </summary>
internal sealed class PartitionMap
{
    private const int PointsPerZone = 64;

    private readonly ushort[] _zones;

    /// <summary>The members of each zone.</summary>
    private readonly ReplicaId[][] _members;
    private readonly List<(ulong Point, ushort Zone)> _ring = [];
    private readonly List<(ObjectKey First, ushort Zone)> _ranges = [];

    /// <param name="members">The members, in ascending order.</param>
    /// <param name="ranges">
    /// Empty for consistent hashing. Otherwise a comma-separated list of <c>zone:first-key</c>, such as
    /// <c>1:,2:h,3:q</c>. Each range ends at the next one's first key.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The ranges are invalid, or a zone does not exist. The message is one line for the user.
    /// </exception>
    public PartitionMap(ImmutableArray<ReplicaId> members, string ranges)
    {
        _zones = [.. members.Select(static member => member.Zone).Distinct()];
        _members = Array.ConvertAll(_zones, zone => members.Where(member => member.Zone == zone).ToArray());
        if (ranges is not "" and not "hash")
        {
            ReadRanges(ranges);
            return;
        }

        foreach (var zone in _zones)
        {
            for (var point = 0; point < PointsPerZone; point++)
            {
                _ring.Add((StableHash.Mix(((ulong)zone << 32) | (uint)point), zone));
            }
        }

        _ring.Sort();
    }

    /// <summary>The first replica in the object's order that is not suspected; the first one when all are.</summary>
    public ReplicaId Home(ObjectKey key, Func<ReplicaId, bool> isSuspected)
    {
        var hash = StableHash.Of(key);
        var start = Array.IndexOf(_zones, _ranges.Count > 0 ? InRange(key) : OnRing(hash));
        for (var step = 0; step < _zones.Length; step++)
        {
            var zone = _members[(start + step) % _zones.Length];
            for (var node = 0; node < zone.Length; node++)
            {
                if (zone[(hash + (ulong)node) % (ulong)zone.Length] is var replica && !isSuspected(replica))
                {
                    return replica;
                }
            }
        }

        return _members[start][hash % (ulong)_members[start].Length];
    }

    /// <summary>The zone of the first point that is not below the hash.</summary>
    private ushort OnRing(ulong hash)
    {
        var index = _ring.BinarySearch((hash, 0));
        return _ring[(index < 0 ? ~index : index) % _ring.Count].Zone;
    }

    /// <summary>Keys that sort before the first range belong to that range.</summary>
    private ushort InRange(ObjectKey key) =>
        _ranges[Math.Max(0, _ranges.FindLastIndex(range => range.First <= key))].Zone;

    private void ReadRanges(string text)
    {
        foreach (var item in text.Split(','))
        {
            var colon = item.IndexOf(':', StringComparison.Ordinal);
            if (colon < 1
                || !ushort.TryParse(item[..colon].Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var zone)
                || !_zones.Contains(zone))
            {
                throw InvalidRanges(text, $"'{item}' is not an existing zone with its first key");
            }

            var first = new ObjectKey(item[(colon + 1)..].Trim());
            if (_ranges.Count > 0 && _ranges[^1].First >= first)
            {
                throw InvalidRanges(text, $"'{item}' does not come after the range before it");
            }

            _ranges.Add((first, zone));
        }
    }

    private static ArgumentException InvalidRanges(string text, string what) =>
        new($"paxi.partition = {text}: {what}; it must be hash, or ranges such as 1:,2:h,3:q");
}
