using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The members at a time, by number. Epoch 1 has those of the configuration file. A change of the members takes two
/// epochs: a joint one, in which quorums must be quorums of the old and of the new voters, and the new one. Immutable,
/// compared by content.
/// </summary>
public sealed record Epoch
{
    private const int MinVoterBytes = 4;

    /// <exception cref="ArgumentException">No voters, a voter twice, or a number below 1.</exception>
    public Epoch(long number, ImmutableArray<ReplicaId> voters, ImmutableArray<ReplicaId> before = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(number, 1);
        (Number, Voters, Before) = (number, Sorted(voters), Sorted(before.IsDefault ? [] : before));
        if (Voters.IsEmpty)
        {
            throw new ArgumentException("an epoch has at least one voter", nameof(voters));
        }
    }

    /// <summary>From 1, without gaps.</summary>
    public long Number { get; }

    /// <summary>Who votes; in a joint epoch who will. In the order of their ids.</summary>
    public ImmutableArray<ReplicaId> Voters { get; }

    /// <summary>In a joint epoch: who has voted up to now; else empty.</summary>
    public ImmutableArray<ReplicaId> Before { get; }

    /// <summary>
    /// Which deployment it is, and with which journals its members vote; null for as long as a replica votes whose
    /// version knows no such ids.
    /// </summary>
    public DeploymentIdentity? Identity { get; init; }

    /// <summary>Which voters take part in the protocol; null: all. Only where there is an identity.</summary>
    public Lineup? Lineup { get; init; }

    /// <summary>Whether a change is under way: quorums are those of the old and of the new voters.</summary>
    public bool IsJoint => !Before.IsEmpty;

    /// <summary>Everyone who has a vote: in a joint epoch the old and the new voters.</summary>
    public ImmutableArray<ReplicaId> Members => IsJoint ? [.. Voters.Union(Before).Order()] : Voters;

    /// <summary>The first step of a change: old and new together.</summary>
    /// <exception cref="InvalidOperationException">This one is joint itself: one change at a time.</exception>
    public Epoch ToJoint(ImmutableArray<ReplicaId> voters) =>
        IsJoint
            ? throw new InvalidOperationException($"epoch {Number} is joint")
            : new Epoch(Number + 1, voters, Voters) { Identity = Identity, Lineup = Lineup };

    /// <summary>The second step: the new voters alone.</summary>
    /// <exception cref="InvalidOperationException">This one is not joint.</exception>
    public Epoch ToFinal() =>
        IsJoint ? To(Voters) : throw new InvalidOperationException($"epoch {Number} is not joint");

    /// <summary>
    /// Back to the voters before: always safe, because what was decided in the joint epoch has a phase-2 quorum of
    /// them, and what was won in it a phase-1 quorum.
    /// </summary>
    /// <exception cref="InvalidOperationException">This one is not joint.</exception>
    public Epoch ToAborted() =>
        IsJoint ? To(Before) : throw new InvalidOperationException($"epoch {Number} is not joint");

    /// <summary>The same voters, with what has become known of the deployment or of their journals.</summary>
    /// <exception cref="InvalidOperationException">This one is joint.</exception>
    public Epoch ToIdentified(DeploymentIdentity identity) =>
        IsJoint
            ? throw new InvalidOperationException($"epoch {Number} is joint")
            : new Epoch(Number + 1, Voters) { Identity = identity, Lineup = Lineup };

    /// <summary>
    /// The same voters, of whom others take part. One step: what was decided before needed all of the old ones, so
    /// whoever of them is whole has it, and refuses the old epoch's messages.
    /// </summary>
    /// <exception cref="InvalidOperationException">This one is joint.</exception>
    public Epoch ToLineup(Lineup lineup) =>
        IsJoint
            ? throw new InvalidOperationException($"epoch {Number} is joint")
            : new Epoch(Number + 1, Voters) { Identity = Identity, Lineup = lineup };

    /// <summary>
    /// Whether that member votes here with that journal; a member whose journal is not known is taken at its word where
    /// nobody has an id.
    /// </summary>
    public bool Seats(ReplicaId member, ulong journal) => Identity is null || Identity.JournalOf(member) == journal;

    /// <summary>Whether that replica takes part in the protocol.</summary>
    public bool Involves(ReplicaId replica) => Lineup?.Has(replica) ?? Members.Contains(replica);

    /// <summary>By which the next epoch is decided, whoever takes part in the protocol.</summary>
    public QuorumSystem Majority() =>
        IsJoint
            ? QuorumSystem.Joint(QuorumSystem.Majority(Before), QuorumSystem.Majority(Voters))
            : QuorumSystem.Majority(Voters);

    /// <summary>The quorums that the protocol's rules give for these members.</summary>
    /// <param name="of">The protocol's rules for a set of voters.</param>
    /// <exception cref="QuorumException">The rules cannot be met by these voters: the one line to show.</exception>
    public QuorumSystem Quorums(Func<ImmutableArray<ReplicaId>, QuorumSystem> of) =>
        Lineup is not null ? of([.. Lineup.Members.Order()])
        : IsJoint ? QuorumSystem.Joint(of(Before), of(Voters))
        : of(Voters);

    public bool Equals(Epoch? other) =>
        other is not null && Number == other.Number && Voters.SequenceEqual(other.Voters)
        && Before.SequenceEqual(other.Before) && Identity == other.Identity && Lineup == other.Lineup;

    public override int GetHashCode() => HashCode.Combine(Number, Voters.Length, Before.Length);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"epoch {Number}: {(IsJoint ? $"{Show(Before)} and {Show(Voters)} jointly" : Show(Voters))}"
            + $"{(Lineup is null ? "" : $"; {Lineup} take part")}");

    /// <summary>Whether both epochs can be of one cluster. Epochs of release 0.1.0 have no cluster ID.</summary>
    internal bool CanFollow(Epoch earlier) =>
        earlier.Identity is { } own ? own.Id == Identity?.Id : Identity is null || earlier.Number < Identity.Since;

    internal void Write(WireWriter writer)
    {
        writer.VarInt(Number);
        Write(writer, Voters);
        Write(writer, Before);
        Identity?.Write(writer);
        Lineup?.Write(writer);
    }

    /// <summary>
    /// It is the last thing in whatever holds it: the identity is there when something follows, and versions without
    /// ids write none; behind it, in the same way, who takes part.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes are no epoch.</exception>
    internal static Epoch Read(ref WireReader reader)
    {
        var number = reader.VarInt();
        var voters = ReadIds(ref reader);
        var before = ReadIds(ref reader);
        var identity = reader.End ? null : DeploymentIdentity.Read(ref reader);
        var lineup = reader.End ? null : Lineup.Read(ref reader);
        try
        {
            return new Epoch(number, voters, before) { Identity = identity, Lineup = lineup };
        }
        catch (ArgumentException fault)
        {
            throw new WireFormatException(fault.Message);
        }
    }

    internal static void Write(WireWriter writer, ImmutableArray<ReplicaId> ids)
    {
        writer.VarInt(ids.Length);
        foreach (var id in ids)
        {
            writer.Replica(id);
        }
    }

    internal static ImmutableArray<ReplicaId> ReadIds(ref WireReader reader)
    {
        var ids = ImmutableArray.CreateBuilder<ReplicaId>();
        for (var left = reader.Count(MinVoterBytes); left > 0; left--)
        {
            ids.Add(reader.Replica());
        }

        return ids.Count <= VoteSet.MaxMembers
            ? ids.ToImmutable()
            : throw new WireFormatException($"an epoch of {ids.Count} voters");
    }

    /// <summary>A voter that goes may take a part of the second copy with it.</summary>
    private Epoch To(ImmutableArray<ReplicaId> voters) => new(Number + 1, voters)
    {
        Identity = Identity?.For(voters),
        Lineup = Lineup is null || (Lineup.HasSecondCopy && Before.All(voters.Contains)) ? Lineup
            : Lineup.For(voters) ?? throw new InvalidOperationException($"nobody of {Lineup} would be left"),
    };

    private static ImmutableArray<ReplicaId> Sorted(ImmutableArray<ReplicaId> ids)
    {
        ImmutableArray<ReplicaId> sorted = [.. ids.Order()];
        for (var index = 1; index < sorted.Length; index++)
        {
            if (sorted[index] == sorted[index - 1])
            {
                throw new ArgumentException($"replica {sorted[index]} is a voter twice", nameof(ids));
            }
        }

        return sorted;
    }

    private static string Show(ImmutableArray<ReplicaId> ids) => string.Join(", ", ids);
}
