namespace Paxi.Actors.Replicas;

/// <summary>A batch's ID in a protocol that orders by dependencies (<see cref="CommandOrder.Instances"/>).</summary>
/// <param name="Owner">The replica that proposed it first.</param>
/// <param name="Index">Its sequence number at the owner, starting at 1.</param>
public readonly record struct Instance(ReplicaId Owner, long Index) : IComparable<Instance>
{
    public static bool operator <(Instance left, Instance right) => left.CompareTo(right) < 0;

    public static bool operator >(Instance left, Instance right) => left.CompareTo(right) > 0;

    public static bool operator <=(Instance left, Instance right) => left.CompareTo(right) <= 0;

    public static bool operator >=(Instance left, Instance right) => left.CompareTo(right) >= 0;

    public int CompareTo(Instance other) =>
        Owner != other.Owner ? Owner.CompareTo(other.Owner) : Index.CompareTo(other.Index);

    public override string ToString() =>
        string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Owner}#{Index}");
}

/// <summary>
/// A range of consecutive instances of one owner. A set of instances is given as such ranges, in any order.
/// </summary>
/// <param name="First">The lowest index.</param>
/// <param name="Last">The highest index; not below the first.</param>
public readonly record struct InstanceRange(ReplicaId Owner, long First, long Last)
{
    /// <summary>Creates a range of one instance.</summary>
    public InstanceRange(Instance instance)
        : this(instance.Owner, instance.Index, instance.Index)
    {
    }
}
