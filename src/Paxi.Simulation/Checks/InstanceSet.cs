using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// A set of instances. Two sets are equal if they have the same members, however those were split into ranges.
/// </summary>
public sealed class InstanceSet : IEquatable<InstanceSet>
{
    private readonly List<InstanceRange> _ranges = [];

    public InstanceSet(IEnumerable<InstanceRange> ranges)
    {
        var sorted = ranges.ToArray();
        Array.Sort(sorted, static (one, other) =>
            new Instance(one.Owner, one.First).CompareTo(new Instance(other.Owner, other.First)));
        foreach (var range in sorted)
        {
            if (_ranges.Count > 0 && _ranges[^1] is var last && last.Owner == range.Owner
                && range.First <= last.Last + 1)
            {
                _ranges[^1] = last with { Last = Math.Max(last.Last, range.Last) };
            }
            else if (range.First <= range.Last)
            {
                _ranges.Add(range);
            }
        }
    }

    public long Count => _ranges.Sum(static range => range.Last - range.First + 1);

    public bool Contains(Instance instance) =>
        _ranges.Exists(
            range => range.Owner == instance.Owner && range.First <= instance.Index && instance.Index <= range.Last);

    /// <summary>The index up to which the set contains all of that owner's instances.</summary>
    public long PrefixOf(ReplicaId owner) => _ranges.Find(range => range.Owner == owner && range.First <= 1).Last;

    public bool IsWithin(InstanceSet other) =>
        _ranges.TrueForAll(range => other._ranges.Exists(
            wide => wide.Owner == range.Owner && wide.First <= range.First && range.Last <= wide.Last));

    public bool Equals(InstanceSet? other) => other is not null && _ranges.SequenceEqual(other._ranges);

    public override bool Equals(object? obj) => Equals(obj as InstanceSet);

    public override int GetHashCode() =>
        _ranges.Count == 0 ? 0 : HashCode.Combine(_ranges.Count, _ranges[0], _ranges[^1]);

    /// <summary>Formats the set for messages, as in <c>{1.1#3, 1.2#1-7}</c>.</summary>
    public override string ToString() => $"{{{string.Join(", ", _ranges.Select(Show))}}}";

    private static string Show(InstanceRange range) =>
        new Instance(range.Owner, range.First)
        + (range.First == range.Last ? "" : string.Create(CultureInfo.InvariantCulture, $"-{range.Last}"));
}
