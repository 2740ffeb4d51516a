using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// A numbered membership configuration. Epoch 1 has the members of the configuration file. A membership change takes
/// two epochs: a joint one, in which a quorum must be a quorum of both the old and the new voters, and then the new
/// one. Immutable and compared by content.
/// </summary>
public sealed record Epoch
{
    /// <summary>The highest <see cref="Level"/> that this release supports.</summary>
    internal const int HighestLevel = 8;

    /// <summary>The lowest <see cref="Level"/> at which the roles run. It is the highest of release 1f541300.</summary>
    internal const int LowestLevel = 7;

    /// <summary>The <see cref="Level"/> from which the commands of single-key leases are marked as strict.</summary>
    internal const int StrictLeasesLevel = 8;

    /// <summary>The <see cref="Level"/> from which a transaction on several keys reports their revisions.</summary>
    internal const int WriteRevisionsLevel = 8;

    /// <summary>The <see cref="Level"/> from which a forwarded batch says that no replica has proposed it.</summary>
    internal const int OnlyCopyLevel = 8;

    /// <summary>The <see cref="Level"/> from which <c>wpaxos</c> runs phase 1 for ranges of new keys.</summary>
    internal const int RangesLevel = 8;

    /// <summary>The <see cref="Level"/> from which each replica forgets the receipts of transactions itself.</summary>
    internal const int LocalReceiptsLevel = 8;

    /// <summary>The <see cref="Level"/> from which a sweep can erase the keys of a range delete.</summary>
    internal const int DeletingSweepsLevel = 8;

    /// <summary>The <see cref="Level"/> from which the first epoch may have an <see cref="InitialState"/>.</summary>
    internal const int InitialStateLevel = 8;

    private const int MinVoterBytes = 4;

    /// <summary>The format of an epoch with a placement. The format without one has no number.</summary>
    private const byte PlacementFormat = 2;

    /// <summary>The format of an epoch with a <see cref="Level"/>.</summary>
    private const byte LevelFormat = 3;

    /// <summary>The format of an epoch with an <see cref="InitialState"/>.</summary>
    private const byte InitialStateFormat = 4;

    /// <exception cref="ArgumentException">
    /// There are no voters, a voter is listed twice, or the number is below 1.
    /// </exception>
    public Epoch(long number, ImmutableArray<ReplicaId> voters, ImmutableArray<ReplicaId> before = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(number, 1);
        (Number, Voters, Before) = (number, Sorted(voters), Sorted(before.IsDefault ? [] : before));
        if (Voters.IsEmpty)
        {
            throw new ArgumentException("an epoch needs at least one voter", nameof(voters));
        }
    }

    /// <summary>The epoch number. Epochs are numbered from 1, without gaps.</summary>
    public long Number { get; }

    /// <summary>The voters, sorted by ID. In a joint epoch these are the new voters.</summary>
    public ImmutableArray<ReplicaId> Voters { get; }

    /// <summary>The old voters in a joint epoch. Otherwise empty.</summary>
    public ImmutableArray<ReplicaId> Before { get; }

    /// <summary>
    /// The cluster ID and the journal IDs of the members. Null in a stored epoch that has no such IDs.
    /// </summary>
    internal DeploymentIdentity? Identity { get; init; }

    /// <summary>
    /// The in-sync replica set, or null if all voters take part in the protocol. Only an epoch with an identity has
    /// one.
    /// </summary>
    public Lineup? Lineup { get; init; }

    /// <summary>
    /// The quorums by key prefix, which replace those of the configuration; null if there are none. In a joint epoch
    /// this is the new placement.
    /// </summary>
    internal Placement? Placement { get; init; }

    /// <summary>The old placement in a joint epoch. Otherwise null.</summary>
    internal Placement? PlacementBefore { get; init; }

    /// <summary>Whether this epoch and all later ones have a placement.</summary>
    internal bool HasPlacement => Placement is not null && (!IsJoint || PlacementBefore is not null);

    /// <summary>Records the erasures of keys, and the revisions and tokens that must not be reused.</summary>
    internal KeyGeneration Generation { get; init; } = KeyGeneration.First;

    /// <summary>
    /// The formats that the protocol may use because every voter supports them. It never falls, and is 0 in a protocol
    /// without levels. Each new format takes the next value, which is stored in a byte. An older journal may have 0,
    /// 5 or 6, which the voters raise to <see cref="LowestLevel"/> before they serve.
    /// </summary>
    internal int Level { get; init; }

    /// <summary>In the first epoch of a restored cluster, the keys that its voters begin with; else null.</summary>
    internal InitialState? InitialState { get; init; }

    /// <summary>
    /// Whether a membership change is in progress, so that a quorum needs both the old and the new voters.
    /// </summary>
    public bool IsJoint => !Before.IsEmpty;

    /// <summary>All replicas that have a vote. In a joint epoch these are the old and the new voters.</summary>
    public ImmutableArray<ReplicaId> Members => IsJoint ? [.. Voters.Union(Before).Order()] : Voters;

    /// <summary>
    /// The epoch number without the sweeps, which only erase deleted keys. Epochs with equal values, and all between
    /// them, have the same quorums. It is negative in a joint epoch, whose successor may begin a generation too.
    /// </summary>
    internal long QuorumsNumber => IsJoint ? -Number : Number - Generation.Number;

    /// <summary>The first step of a membership change: the joint epoch of the old and the new voters.</summary>
    /// <exception cref="InvalidOperationException">
    /// This epoch is already joint. Only one change can be in progress.
    /// </exception>
    public Epoch ToJoint(ImmutableArray<ReplicaId> voters) =>
        IsJoint
            ? throw new InvalidOperationException($"epoch {Number} is joint")
            : Next(voters, Voters) with { PlacementBefore = Placement };

    /// <summary>The second step of a membership change: the epoch of only the new voters.</summary>
    /// <exception cref="InvalidOperationException">This epoch is not joint.</exception>
    public Epoch ToFinal() =>
        IsJoint
            ? To(Voters) with { Generation = Generation.Completed(Identity) }
            : throw new InvalidOperationException($"epoch {Number} is not joint");

    /// <summary>
    /// Aborts a membership change and returns to the old voters. This is always safe, because every phase-1 and phase-2
    /// quorum of the joint epoch contains a quorum of the old voters.
    /// </summary>
    /// <exception cref="InvalidOperationException">This epoch is not joint.</exception>
    public Epoch ToAborted() =>
        IsJoint
            ? To(Before) with { Placement = PlacementBefore, Generation = Generation with { PendingLoss = null } }
            : throw new InvalidOperationException($"epoch {Number} is not joint");

    /// <summary>The next epoch, with the same voters and a new cluster ID or new journal IDs.</summary>
    /// <exception cref="InvalidOperationException">This epoch is joint.</exception>
    internal Epoch ToIdentified(DeploymentIdentity identity) =>
        IsJoint
            ? throw new InvalidOperationException($"epoch {Number} is joint")
            : Next(Voters) with { Identity = identity };

    /// <summary>
    /// The next epoch, with the same voters and another in-sync replica set. One step is enough: every earlier decision
    /// needed all members of the old set, so each caught-up member has it and rejects messages of the old epoch.
    /// </summary>
    /// <exception cref="InvalidOperationException">This epoch is joint.</exception>
    public Epoch ToLineup(Lineup lineup) =>
        IsJoint
            ? throw new InvalidOperationException($"epoch {Number} is joint")
            : Next(Voters) with { Lineup = lineup };

    /// <summary>
    /// Whether the given journal is the one with which the member votes in this epoch. Always true if the epoch has no
    /// identity.
    /// </summary>
    public bool ListsJournal(ReplicaId member, ulong journal) =>
        Identity is null || Identity.JournalOf(member) == journal;

    /// <summary>Whether that replica takes part in the protocol.</summary>
    public bool Involves(ReplicaId replica) => Lineup?.Has(replica) ?? Members.Contains(replica);

    /// <summary>
    /// The quorums that decide the next epoch: majorities of all voters, whether or not they are in sync.
    /// </summary>
    public QuorumSystem Majority() =>
        IsJoint
            ? QuorumSystem.Joint(QuorumSystem.Majority(Before), QuorumSystem.Majority(Voters))
            : QuorumSystem.Majority(Voters);

    /// <summary>The quorums of these members. With a placement, they are those of the keys without a rule.</summary>
    /// <param name="of">Creates the protocol's quorum system for a set of voters.</param>
    /// <exception cref="ArgumentException">
    /// These voters cannot satisfy the rules. The message is one line for the user.
    /// </exception>
    public QuorumSystem Quorums(Func<ImmutableArray<ReplicaId>, QuorumSystem> of) =>
        Lineup is not null ? of([.. Lineup.Members.Order()])
        : IsJoint ? QuorumSystem.Joint(OldQuorums(of), NewQuorums(of))
        : NewQuorums(of);

    /// <summary>The quorums of each key. They ignore an in-sync replica set.</summary>
    /// <inheritdoc cref="Quorums"/>
    internal KeyQuorums KeyQuorums(Func<ImmutableArray<ReplicaId>, QuorumSystem> of) => new(this, of);

    public bool Equals(Epoch? other) =>
        other is not null && Number == other.Number && Voters.SequenceEqual(other.Voters)
        && Before.SequenceEqual(other.Before) && Identity == other.Identity && Lineup == other.Lineup
        && Placement == other.Placement && PlacementBefore == other.PlacementBefore && Generation == other.Generation
        && Level == other.Level && InitialState == other.InitialState;

    public override int GetHashCode() => HashCode.Combine(Number, Voters.Length, Before.Length);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"epoch {Number}: {(IsJoint ? $"{Show(Before)} and {Show(Voters)} jointly" : Show(Voters))}"
            + $"{(Lineup is null ? "" : $"; {Lineup} in sync")}{(Placement is null ? "" : $"; {Placement}")}");

    /// <summary>The quorums of the old voters of a joint epoch, for the keys without a rule.</summary>
    internal QuorumSystem OldQuorums(Func<ImmutableArray<ReplicaId>, QuorumSystem> of) =>
        Epochs.KeyQuorums.QuorumsOf("", PlacementBefore, Before, of);

    /// <summary>The next epoch, which keeps everything else.</summary>
    internal Epoch Next(ImmutableArray<ReplicaId> voters, ImmutableArray<ReplicaId> before = default) =>
        new(Number + 1, voters, before)
        {
            Identity = Identity,
            Lineup = Lineup,
            Placement = Placement,
            Generation = Generation,
            Level = Level,
        };

    /// <summary>Whether both epochs can be of one cluster. A stored epoch may have no cluster ID.</summary>
    internal bool CanFollow(Epoch earlier) =>
        earlier.Identity is { } own ? own.Id == Identity?.Id : Identity is null || earlier.Number < Identity.Since;

    /// <summary>
    /// An empty list of voters marks an epoch with a header, which begins with the number of its format.
    /// <code>
    /// epoch := number, [0, header], voters, before, [identity, [in-sync set]]
    /// header := 2, placement, 0 | 1 placement-before, generation
    ///         | 3, level u8, sweep ID u64, 0 | 1 placement, 0 | 1 placement-before, generation
    ///         | 4, initial state, and then as in format 3
    /// </code>
    /// </summary>
    internal void Write(WireWriter writer)
    {
        writer.VarInt(Number);
        if (Level > 0 || Placement is not null)
        {
            Write(writer, []);
            writer.Byte(InitialState is not null ? InitialStateFormat : Level > 0 ? LevelFormat : PlacementFormat);
            InitialState?.Write(writer);
            if (Level > 0)
            {
                writer.Byte(checked((byte)Level));
                writer.UInt64(Generation.SweepId);
                writer.Bool(Placement is not null);
            }

            Placement?.Write(writer);
            writer.Bool(PlacementBefore is not null);
            PlacementBefore?.Write(writer);
            Generation.Write(writer);
        }

        Write(writer, Voters);
        Write(writer, Before);
        Identity?.Write(writer);
        Lineup?.Write(writer);
    }

    /// <summary>
    /// Reads an epoch, which must be the last field of its message. The identity and then the in-sync set are present
    /// only if more bytes follow.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes are not a valid epoch.</exception>
    internal static Epoch Read(ref WireReader reader)
    {
        var number = reader.VarInt();
        var voters = ReadIds(ref reader);
        var (placement, placementBefore, generation) = (default(Placement), default(Placement), KeyGeneration.First);
        var (level, initialState) = (0, default(InitialState));
        if (voters.IsEmpty)
        {
            var format = reader.Byte();
            initialState = format == InitialStateFormat ? InitialState.Read(ref reader) : null;
            (level, var sweepId, var hasPlacement) = format switch
            {
                PlacementFormat => (0, 0UL, true),
                LevelFormat or InitialStateFormat => (ReadLevel(ref reader), reader.UInt64(), reader.Bool()),
                _ => throw new WireFormatException($"the epoch has the unknown format {format}; upgrade this replica"),
            };
            placement = hasPlacement ? Placement.Read(ref reader) : null;
            placementBefore = reader.Bool() ? Placement.Read(ref reader) : null;
            generation = KeyGeneration.Read(ref reader) with { SweepId = sweepId };
            voters = ReadIds(ref reader);
        }

        var before = ReadIds(ref reader);
        var identity = reader.End ? null : DeploymentIdentity.Read(ref reader);
        var lineup = reader.End ? null : Lineup.Read(ref reader);
        try
        {
            return new Epoch(number, voters, before)
            {
                Identity = identity,
                Lineup = lineup,
                Placement = placement,
                PlacementBefore = placementBefore,
                Generation = generation,
                Level = level,
                InitialState = initialState,
            };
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

    private static int ReadLevel(ref WireReader reader) =>
        reader.Byte() is var level && level is > 0 and <= HighestLevel
            ? level
            : throw new WireFormatException($"the epoch has the unknown level {level}; upgrade this replica");

    /// <summary>
    /// Removing a voter clears <see cref="Lineup.HasSecondCopy"/>, because it may hold part of that copy.
    /// </summary>
    private Epoch To(ImmutableArray<ReplicaId> voters) => Next(voters) with
    {
        Identity = Identity?.For(voters),
        Lineup = Lineup is null || (Lineup.HasSecondCopy && Before.All(voters.Contains)) ? Lineup
            : Lineup.For(voters) ?? throw new InvalidOperationException($"no member of {Lineup} would be left"),
    };

    private QuorumSystem NewQuorums(Func<ImmutableArray<ReplicaId>, QuorumSystem> of) =>
        Epochs.KeyQuorums.QuorumsOf("", Placement, Voters, of);

    private static ImmutableArray<ReplicaId> Sorted(ImmutableArray<ReplicaId> ids)
    {
        ImmutableArray<ReplicaId> sorted = [.. ids.Order()];
        for (var index = 1; index < sorted.Length; index++)
        {
            if (sorted[index] == sorted[index - 1])
            {
                throw new ArgumentException($"replica {sorted[index]} is listed twice as a voter", nameof(ids));
            }
        }

        return sorted;
    }

    private static string Show(ImmutableArray<ReplicaId> ids) => string.Join(", ", ids);
}
