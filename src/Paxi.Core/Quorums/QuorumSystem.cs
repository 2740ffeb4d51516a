using System.Collections.Immutable;

namespace Paxi.Actors.Quorums;

/// <summary>
/// Defines which sets of members are quorums for phase 1 and for phase 2. It has at most 64 members, sorted by ID, and
/// checks votes without allocating. Every phase-1 quorum must intersect every phase-2 quorum, or construction fails
/// (Howard, Malkhi, Spiegelman: Flexible Paxos, OPODIS 2016, section 4).
/// </summary>
public abstract class QuorumSystem
{
    /// <summary>The most members for which <see cref="FindFault"/> tries every set.</summary>
    internal const int MaxSearchedMembers = 16;

    /// <exception cref="ArgumentException">There are no members, more than 64, or one is named twice.</exception>
    protected QuorumSystem(IEnumerable<ReplicaId> members)
    {
        Members = [.. members.Order()];
        if (Members.Length is 0 or > VoteSet.MaxMembers)
        {
            throw new QuorumException(
                $"a quorum system must have 1 to {VoteSet.MaxMembers} members; there are {Members.Length}");
        }

        for (var index = 1; index < Members.Length; index++)
        {
            if (Members[index] == Members[index - 1])
            {
                throw new QuorumException($"replica {Members[index]} is listed twice as a member");
            }
        }
    }

    /// <summary>The voters, in the order of their ids.</summary>
    public ImmutableArray<ReplicaId> Members { get; }

    /// <summary>The two rules in words.</summary>
    public abstract string Name { get; }

    /// <summary>The member's bit in a <see cref="VoteSet"/>, or -1 when the replica is not a member.</summary>
    public int IndexOf(ReplicaId id) => Math.Max(-1, Members.BinarySearch(id));

    /// <summary>
    /// Whether these votes are a phase-1 quorum. A quorum must remain one when votes are added. Bits that belong to no
    /// member are ignored.
    /// </summary>
    public abstract bool IsPhase1Quorum(VoteSet votes);

    /// <summary>
    /// Whether these votes are a phase-2 quorum. A quorum must remain one when votes are added. Bits that belong to no
    /// member are ignored.
    /// </summary>
    public abstract bool IsPhase2Quorum(VoteSet votes);

    /// <summary>Whether these replicas include a quorum of each phase. Non-members are ignored.</summary>
    public bool HasBothQuorums(IEnumerable<ReplicaId> replicas)
    {
        var votes = SetOf(replicas);
        return IsPhase1Quorum(votes) && IsPhase2Quorum(votes);
    }

    /// <summary>
    /// A smallest phase-1 quorum that starts with the member at index <paramref name="self"/> and its zone.
    /// </summary>
    public abstract VoteSet SmallestPhase1(int self);

    /// <summary>
    /// A smallest phase-2 quorum that starts with the member at index <paramref name="self"/> and its zone. A thrifty
    /// leader asks these members.
    /// </summary>
    public abstract VoteSet SmallestPhase2(int self);

    /// <summary>The members of <paramref name="votes"/> by name, as <c>{1.1, 1.2}</c>.</summary>
    public string Show(VoteSet votes) => new MemberGrid(Members).Show(votes.Bits);

    /// <summary>A system of any two rules.</summary>
    /// <exception cref="ArgumentException">
    /// A number is out of range, or two quorums do not intersect. The message shows both.
    /// </exception>
    public static QuorumSystem Of(IEnumerable<ReplicaId> members, QuorumRule phase1, QuorumRule phase2) =>
        new RuleQuorumSystem(members, phase1, phase2);

    /// <summary>
    /// Like <see cref="Of"/>, but the quorums need not intersect, so acknowledged writes can be lost. It is for
    /// experiments in the simulator. A real replica refuses to start with it.
    /// </summary>
    /// <exception cref="ArgumentException">A number is out of range.</exception>
    public static QuorumSystem Unsafe(IEnumerable<ReplicaId> members, QuorumRule phase1, QuorumRule phase2) =>
        new RuleQuorumSystem(members, phase1, phase2, isUnsafe: true);

    /// <summary>A majority in both phases (Lamport: Paxos).</summary>
    public static QuorumSystem Majority(IEnumerable<ReplicaId> members) =>
        Of(members, QuorumRule.Majority, QuorumRule.Majority);

    /// <summary>
    /// Any q1 replicas in phase 1, any q2 in phase 2; q1 + q2 must exceed their number (Flexible Paxos).
    /// </summary>
    /// <exception cref="ArgumentException">A size is out of range, or the quorums do not intersect.</exception>
    public static QuorumSystem Flexible(IEnumerable<ReplicaId> members, int q1, int q2) =>
        Of(members, QuorumRule.Count(q1, "q1"), QuorumRule.Count(q2, "q2"));

    /// <summary>
    /// The slow quorum (a majority) in phase 1 and the fast quorum in phase 2 (EPaxos, SOSP 2013). The proposer's own
    /// vote counts, once.
    /// </summary>
    public static QuorumSystem Fast(IEnumerable<ReplicaId> members) =>
        Of(members, QuorumRule.Majority, QuorumRule.Fast);

    /// <summary>Any single replica in phase 1, all in phase 2.</summary>
    public static QuorumSystem All(IEnumerable<ReplicaId> members) =>
        Of(members, QuorumRule.Count(1, "q1"), QuorumRule.All);

    /// <summary>
    /// All of one zone in phase 1, one of each zone in phase 2: every decision is known in every zone.
    /// </summary>
    public static QuorumSystem AllZones(IEnumerable<ReplicaId> members) =>
        Of(members, QuorumRule.GridColumn, QuorumRule.AllZones);

    /// <summary>A majority of every zone in phase 1, a majority of any one zone in phase 2.</summary>
    public static QuorumSystem ZoneMajority(IEnumerable<ReplicaId> members) =>
        Of(members, QuorumRule.FlexibleGridPhase1(0), QuorumRule.ZoneMajority);

    /// <summary>A row (one of each zone) in phase 1, a column (all of one zone) in phase 2.</summary>
    public static QuorumSystem Grid(IEnumerable<ReplicaId> members) =>
        Of(members, QuorumRule.GridRow, QuorumRule.GridColumn);

    /// <summary>
    /// WPaxos' flexible grid: survives fz whole zones, and fn replicas of each other zone (null: a minority).
    /// </summary>
    /// <exception cref="ArgumentException">fz or fn is out of range.</exception>
    public static QuorumSystem FlexibleGrid(IEnumerable<ReplicaId> members, int fz, int? fn = null) =>
        Of(members, QuorumRule.FlexibleGridPhase1(fz, fn), QuorumRule.FlexibleGridPhase2(fz, fn));

    /// <summary>The joint quorums of a membership change: each is a quorum of both systems.</summary>
    /// <exception cref="ArgumentException">Together there are more than 64 members.</exception>
    public static QuorumSystem Joint(QuorumSystem old, QuorumSystem @new) => new JointQuorumSystem(old, @new);

    /// <summary>
    /// Whether every phase-1 and every phase-2 quorum includes one of these members, so that nothing can be decided and
    /// no leader can be elected without them.
    /// </summary>
    public bool Blocks(VoteSet members)
    {
        var rest = Everyone.Except(members);
        return !IsPhase1Quorum(rest) && !IsPhase2Quorum(rest);
    }

    /// <summary>Whether every phase-1 quorum has a member among these.</summary>
    public bool BlocksPhase1(VoteSet members) => !IsPhase1Quorum(Everyone.Except(members));

    /// <summary>The members among these replicas.</summary>
    internal VoteSet SetOf(IEnumerable<ReplicaId> replicas) =>
        Members.Intersect(replicas).Aggregate(VoteSet.Empty, (set, member) => set.With(IndexOf(member)));

    /// <summary>Whether both systems are known to apply the same rules.</summary>
    internal virtual bool HasRulesOf(QuorumSystem other) => false;

    /// <summary>Null if that needs a search among more than <see cref="MaxSearchedMembers"/> members.</summary>
    internal virtual SurvivedFailures? CountSurvivedFailures() =>
        Members.Length > MaxSearchedMembers ? null : SurvivedFailures.Search(this);

    /// <summary>
    /// Describes a quorum that an added member invalidates, or a phase-1 and a phase-2 quorum without a common member.
    /// It returns null if there are none, and for more than <see cref="MaxSearchedMembers"/> members.
    /// </summary>
    internal virtual string? FindFault()
    {
        if (Members.Length > MaxSearchedMembers)
        {
            return null;
        }

        VoteSet[] sets = [.. Enumerable.Range(0, 1 << Members.Length).Select(static bits => new VoteSet((ulong)bits))];
        var (phase1, phase2) = (Array.ConvertAll(sets, IsPhase1Quorum), Array.ConvertAll(sets, IsPhase2Quorum));
        foreach (var set in sets)
        {
            // This finds all disjoint quorums, because the supersets of a quorum must be quorums too.
            var rest = Everyone.Except(set);
            if (phase1[set.Bits] && phase2[rest.Bits])
            {
                return $"the quorums ({Name}) do not intersect: {Show(set)} and {Show(rest)}";
            }

            foreach (var member in rest)
            {
                var larger = set.With(member);
                if ((phase1[set.Bits] && !phase1[larger.Bits]) || (phase2[set.Bits] && !phase2[larger.Bits]))
                {
                    return $"the quorums ({Name}) accept {Show(set)} but not {Show(larger)}; "
                        + "a quorum must remain one when votes are added";
                }
            }
        }

        return null;
    }

    private VoteSet Everyone => VoteSet.All(Members.Length);
}
