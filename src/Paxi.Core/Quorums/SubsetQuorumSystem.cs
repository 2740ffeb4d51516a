using System.Numerics;

namespace Paxi.Actors.Quorums;

/// <summary>Embeds a quorum system in a larger list of members, whose additional votes do not count.</summary>
internal sealed class SubsetQuorumSystem : QuorumSystem
{
    private readonly QuorumSystem _inner;
    private readonly int[] _innerIndex;

    /// <param name="members">All members, including those of <paramref name="inner"/>.</param>
    public SubsetQuorumSystem(IEnumerable<ReplicaId> members, QuorumSystem inner)
        : base(members) => (_inner, _innerIndex) = (inner, [.. Members.Select(inner.IndexOf)]);

    public override string Name => _inner.Name;

    public override bool IsPhase1Quorum(VoteSet votes) => _inner.IsPhase1Quorum(ToInner(votes));

    public override bool IsPhase2Quorum(VoteSet votes) => _inner.IsPhase2Quorum(ToInner(votes));

    public override VoteSet SmallestPhase1(int self) => ToOuter(_inner.SmallestPhase1(Near(self)));

    public override VoteSet SmallestPhase2(int self) => ToOuter(_inner.SmallestPhase2(Near(self)));

    /// <summary>The inner index of the member itself, or else of a member of its zone, or else 0.</summary>
    private int Near(int self)
    {
        var index = _innerIndex[self];
        for (var other = 0; index < 0 && other < _inner.Members.Length; other++)
        {
            index = _inner.Members[other].Zone == Members[self].Zone ? other : -1;
        }

        return Math.Max(index, 0);
    }

    private VoteSet ToOuter(VoteSet votes)
    {
        var outer = VoteSet.Empty;
        foreach (var member in votes)
        {
            outer = outer.With(IndexOf(_inner.Members[member]));
        }

        return outer;
    }

    private VoteSet ToInner(VoteSet votes)
    {
        var bits = 0UL;
        for (var rest = votes.Bits; rest != 0; rest &= rest - 1)
        {
            var member = BitOperations.TrailingZeroCount(rest);
            if (member < _innerIndex.Length && _innerIndex[member] >= 0)
            {
                bits |= 1UL << _innerIndex[member];
            }
        }

        return new VoteSet(bits);
    }
}
