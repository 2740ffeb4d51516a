using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// An immutable set of EPaxos instances that holds a prefix of each owner's (coordinator's) instances, like a vector
/// clock. As dependencies, it means every conflicting instance in those prefixes. The last ones alone would not
/// suffice, because a no-op or a read among them would not depend on the earlier ones.
/// </summary>
internal sealed class Frontier : IFormattable
{
    public static readonly Frontier Empty = new([]);

    /// <summary>Sorted by owner. No index is zero.</summary>
    private readonly Instance[] _lasts;

    private Frontier(Instance[] lasts) => _lasts = lasts;

    /// <summary>The last instance of each owner that has any.</summary>
    public ReadOnlySpan<Instance> Lasts => _lasts;

    /// <summary>The number of instances in the set.</summary>
    public long Count => _lasts.Aggregate(0L, static (count, last) => count + last.Index);

    /// <summary>An upper bound of the encoded size in bytes.</summary>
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

    /// <param name="lasts">The last instance of each owner, sorted by owner. No index may be zero.</param>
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

    /// <summary>Returns the set extended by that instance and all earlier ones of its owner.</summary>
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
