namespace Paxi.Actors.Quorums;

/// <summary>
/// The quorums during a membership change: a set of votes is a quorum if it is a quorum of both the old and the new
/// system (Ongaro and Ousterhout: In Search of an Understandable Consensus Algorithm, ATC 2014, section 6, applied to
/// each phase of flexible quorums). Each phase-1 quorum intersects the phase-2 quorums of both systems, so replicas
/// that use the old or the new system never decide differently from those that use this one. The old and the new
/// quorums need not intersect each other.
/// </summary>
internal sealed class JointQuorumSystem : QuorumSystem
{
    private readonly SubsetQuorumSystem _old;
    private readonly SubsetQuorumSystem _new;

    /// <exception cref="QuorumException">Together there are more than 64 members.</exception>
    public JointQuorumSystem(QuorumSystem old, QuorumSystem @new)
        : base(old.Members.Union(@new.Members)) => (_old, _new) = (new(Members, old), new(Members, @new));

    public override string Name => $"both of [{_old.Name}] and [{_new.Name}]";

    public override bool IsPhase1Quorum(VoteSet votes) => _old.IsPhase1Quorum(votes) && _new.IsPhase1Quorum(votes);

    public override bool IsPhase2Quorum(VoteSet votes) => _old.IsPhase2Quorum(votes) && _new.IsPhase2Quorum(votes);

    public override VoteSet SmallestPhase1(int self) => _old.SmallestPhase1(self).Union(_new.SmallestPhase1(self));

    public override VoteSet SmallestPhase2(int self) => _old.SmallestPhase2(self).Union(_new.SmallestPhase2(self));
}
