using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// The arithmetic of the fast path. With n voters, f of whom may fail, it may do without e of them, where
/// n ≥ 2e + f − 1: 2 of 3, 3 of 5, 5 of 7, 11 of 15. A joint epoch has no fast path, and recovers by the old voters'.
/// </summary>
internal sealed class Voters
{
    private readonly ReplicaContext _context;

    public Voters(ReplicaContext context)
    {
        _context = context;
        var voters = context.OldQuorums.Members;
        var faults = (voters.Length - 1) / 2;
        Spared = Math.Min(faults, (voters.Length - faults + 1) / 2);
        FastQuorum = context.Epoch.IsJoint ? int.MaxValue : voters.Length - Spared;
        FewestVotes = voters.Length - faults - Spared;
        Counted = voters.Aggregate(VoteSet.Empty, (all, voter) => all.With(context.Quorums.IndexOf(voter)));
    }

    /// <summary>e.</summary>
    public int Spared { get; }

    /// <summary>n − e.</summary>
    public int FastQuorum { get; }

    /// <summary>n − f − e: so many of a fast quorum are in every majority.</summary>
    public int FewestVotes { get; }

    /// <summary>The members of whom a fast quorum may have been made.</summary>
    public VoteSet Counted { get; }

    /// <summary>Zero where the epoch names none.</summary>
    public ulong JournalOf(ReplicaId member) => _context.Epoch.Identity?.JournalOf(member) ?? 0;

    /// <summary>
    /// Whether its coordinator is no voter, or one with another journal. Then the members have changed since, and if
    /// it had taken the fast path, every majority would know; and no voter is sure to have seen it.
    /// </summary>
    public bool IsOrphan(Instance instance, Proposal proposal) =>
        _context.OldQuorums.IndexOf(instance.Owner) < 0 || (proposal.Journal != 0 && proposal.Journal != JournalOf(instance.Owner));
}
