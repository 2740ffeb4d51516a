using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The cluster ID, and the journal ID of each voter. They distinguish this cluster from others, and a voter from a
/// replica with the same replica ID and another disk. The first epoch establishes the identity, and all later epochs
/// carry it on. Immutable and compared by content.
/// </summary>
internal sealed record DeploymentIdentity
{
    /// <summary>The encoded size of a replica ID and its journal ID.</summary>
    private const int MinJournalBytes = 12;

    /// <param name="id">The cluster ID, chosen at random when the cluster is bootstrapped. Not 0.</param>
    /// <param name="since">The first epoch that has this identity.</param>
    /// <param name="journals">The ID of the journal with which each member votes.</param>
    /// <exception cref="ArgumentException">The ID is 0, the epoch is below 1, or a member is listed twice.</exception>
    public DeploymentIdentity(ulong id, long since, IEnumerable<KeyValuePair<ReplicaId, ulong>> journals)
    {
        ArgumentOutOfRangeException.ThrowIfZero(id);
        ArgumentOutOfRangeException.ThrowIfLessThan(since, 1);
        (Id, Since, Journals) = (id, since, journals.ToImmutableSortedDictionary());
    }

    /// <summary>The cluster ID.</summary>
    public ulong Id { get; }

    /// <summary>
    /// The epoch in which the identity was agreed. It is 1, unless the cluster first ran without an ID.
    /// </summary>
    public long Since { get; }

    /// <summary>
    /// The ID of the journal with which each member votes. A member that is not listed has never taken part.
    /// </summary>
    public ImmutableSortedDictionary<ReplicaId, ulong> Journals { get; }

    /// <summary>The ID of the journal with which the member votes, or 0 if it has never taken part.</summary>
    public ulong JournalOf(ReplicaId member) => Journals.GetValueOrDefault(member);

    /// <summary>Returns a copy in which the member votes with the given journal.</summary>
    public DeploymentIdentity With(ReplicaId member, ulong journal) =>
        new(Id, Since, Journals.SetItem(member, journal));

    /// <summary>Returns a copy with only the given members. A removed member may come back with any journal.</summary>
    public DeploymentIdentity For(ImmutableArray<ReplicaId> members) =>
        new(Id, Since, Journals.Where(journal => members.BinarySearch(journal.Key) >= 0));

    /// <summary>Formats an ID as 16 hexadecimal digits.</summary>
    public static string Show(ulong id) => id.ToString("x16", CultureInfo.InvariantCulture);

    public bool Equals(DeploymentIdentity? other) =>
        other is not null && Id == other.Id && Since == other.Since && Journals.SequenceEqual(other.Journals);

    public override int GetHashCode() => HashCode.Combine(Id, Since, Journals.Count);

    public override string ToString() => Show(Id);

    internal void Write(WireWriter writer)
    {
        writer.UInt64(Id);
        writer.VarInt(Since);
        writer.VarInt(Journals.Count);
        foreach (var (member, journal) in Journals)
        {
            writer.Replica(member);
            writer.UInt64(journal);
        }
    }

    /// <exception cref="WireFormatException">The bytes are not a valid identity.</exception>
    internal static DeploymentIdentity Read(ref WireReader reader)
    {
        var (id, since) = (reader.UInt64(), reader.VarInt());
        var journals = new List<KeyValuePair<ReplicaId, ulong>>();
        for (var left = reader.Count(MinJournalBytes); left > 0; left--)
        {
            journals.Add(new(reader.Replica(), reader.UInt64()));
        }

        try
        {
            return new DeploymentIdentity(id, since, journals);
        }
        catch (ArgumentException fault)
        {
            throw new WireFormatException(fault.Message);
        }
    }
}
