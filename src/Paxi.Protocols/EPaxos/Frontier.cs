using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// A set of instances: of each owner all up to an index. As dependencies it stands for every one of them that
/// conflicts, not for the last alone: a no-op or a read would break a chain that led on to the others. Immutable.
/// </summary>
internal sealed class Frontier : IFormattable
{
    public static readonly Frontier Empty = new([]);

    /// <summary>Ascending by owner; no index is zero.</summary>
    private readonly Instance[] _lasts;

    private Frontier(Instance[] lasts) => _lasts = lasts;

    /// <summary>The last instance of each owner that has any.</summary>
    public ReadOnlySpan<Instance> Lasts => _lasts;

    /// <summary>How many instances it has.</summary>
    public long Count => _lasts.Aggregate(0L, static (count, last) => count + last.Index);

    /// <summary>At most so many bytes on the wire.</summary>
    public int Size => 2 + (14 * _lasts.Length);

    /// <summary>The owner's last index; zero for none.</summary>
    public long this[ReplicaId owner]
    {
        get
        {
            foreach (var last in _lasts)
            {
                if (last.Owner == owner)
                {
                    return last.Index;
                }
            }

            return 0;
        }
    }

    /// <param name="lasts">Ascending by owner, and no index zero.</param>
    public static Frontier Of(ReadOnlySpan<Instance> lasts) => new(lasts.ToArray());

    public bool Contains(Instance instance) => instance.Index <= this[instance.Owner];

    public bool Covers(Frontier other)
    {
        foreach (var last in other._lasts)
        {
            if (!Contains(last))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>With that instance and all of its owner before it.</summary>
    public Frontier With(Instance last)
    {
        if (Contains(last))
        {
            return this;
        }

        var before = 0;
        while (before < _lasts.Length && _lasts[before].Owner < last.Owner)
        {
            before++;
        }

        var after = this[last.Owner] > 0 ? before + 1 : before;
        return new Frontier([.. Lasts[..before], last, .. Lasts[after..]]);
    }

    public Frontier Union(Frontier other) => other._lasts.Aggregate(this, static (union, last) => union.With(last));

    public InstanceRange[] ToRanges() => Array.ConvertAll(_lasts, static last => new InstanceRange(last.Owner, 1, last.Index));

    public override string ToString() => $"{{{string.Join(", ", _lasts)}}}";

    public string ToString(string? format, IFormatProvider? formatProvider) => ToString();
}
