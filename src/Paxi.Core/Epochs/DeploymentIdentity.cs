using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// What tells a deployment from others, and a voter from one that has its id and another disk: agreed with the first
/// epoch and carried on by all that follow. Immutable, compared by content.
/// </summary>
public sealed record DeploymentIdentity
{
    private const int MinJournalBytes = 12;

    /// <param name="id">Drawn by whoever founds the deployment; not 0.</param>
    /// <param name="since">The first epoch that has it.</param>
    /// <param name="journals">With which journal each member votes.</param>
    /// <exception cref="ArgumentException">An id of 0, an epoch below 1, or a member twice.</exception>
    public DeploymentIdentity(ulong id, long since, IEnumerable<KeyValuePair<ReplicaId, ulong>> journals)
    {
        ArgumentOutOfRangeException.ThrowIfZero(id);
        ArgumentOutOfRangeException.ThrowIfLessThan(since, 1);
        (Id, Since, Journals) = (id, since, journals.ToImmutableSortedDictionary());
    }

    /// <summary>The deployment's id.</summary>
    public ulong Id { get; }

    /// <summary>
    /// The epoch in which it was agreed: 1, or a later one of a deployment that is older than the ids.
    /// </summary>
    public long Since { get; }

    /// <summary>The id of the journal with which a member votes. One that is not listed has never taken part.</summary>
    public ImmutableSortedDictionary<ReplicaId, ulong> Journals { get; }

    /// <summary>With which journal that member votes; 0 when it has never taken part.</summary>
    public ulong JournalOf(ReplicaId member) => Journals.GetValueOrDefault(member);

    /// <summary>That member votes with that journal.</summary>
    public DeploymentIdentity With(ReplicaId member, ulong journal) =>
        new(Id, Since, Journals.SetItem(member, journal));

    /// <summary>
    /// Without those that are no members any more: what they had voted with says nothing when they come back.
    /// </summary>
    public DeploymentIdentity For(ImmutableArray<ReplicaId> members) =>
        new(Id, Since, Journals.Where(journal => members.BinarySearch(journal.Key) >= 0));

    /// <summary>As people see it.</summary>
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

    /// <exception cref="WireFormatException">The bytes are no identity.</exception>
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
