using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>A ballot for the keys with a prefix. The default value has the zero ballot, and promises nothing.</summary>
internal readonly record struct RangeBallot(ObjectKey Prefix, Ballot Ballot)
{
    /// <summary>The maximum length of the prefix. Home zones and placement rules have the same limit.</summary>
    public const int MaxPrefixBytes = 256;

    public int Size => 12 + Prefix.Length;

    public bool IsValid => Prefix.Length <= MaxPrefixBytes && Ballot.Counter is > 0 and < Ballot.LargestCounter;

    public bool Contains(ObjectKey key) => key.Span.StartsWith(Prefix.Span);
}

/// <summary>
/// The ranges that an acceptor has promised (RangeMessages.cs). A range within another one is kept only if its
/// ballot is higher. The set is immutable, so that the acceptor can share it with the router.
/// </summary>
internal sealed class RangeFloors
{
    private RangeFloors(ImmutableArray<RangeBallot> ranges) => Ranges = ranges;

    public static RangeFloors None { get; } = new([]);

    public ImmutableArray<RangeBallot> Ranges { get; }

    /// <summary>The range with the highest ballot that contains the key; the default value if there is none.</summary>
    public RangeBallot Of(ObjectKey key)
    {
        var highest = default(RangeBallot);
        foreach (var range in Ranges)
        {
            highest = range.Ballot > highest.Ballot && range.Contains(key) ? range : highest;
        }

        return highest;
    }

    /// <summary>The range with the highest ballot among those that contain any key with this prefix.</summary>
    public RangeBallot Overlapping(ObjectKey prefix) => Ranges
        .Where(range => range.Prefix.Span.StartsWith(prefix.Span)).Append(Of(prefix))
        .MaxBy(static range => range.Ballot);

    /// <summary>Adds a promise, and drops those that it implies. Returns this set if nothing changes.</summary>
    public RangeFloors With(RangeBallot added) => Of(added.Prefix).Ballot >= added.Ballot
        ? this
        : new([.. Ranges.Where(range => range.Ballot > added.Ballot || !added.Contains(range.Prefix)), added]);

    public RangeFloors With(IEnumerable<RangeBallot> added) =>
        added.Aggregate(this, static (floors, range) => floors.With(range));
}
