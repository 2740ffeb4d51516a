using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// The quorum sizes of EPaxos*. With n voters, of which f may fail, the fast path tolerates e failures, where n ≥ 2e +
/// f − 1. So it needs 2 of 3, 3 of 5, 5 of 7, or 11 of 15 voters. A joint epoch (a membership change) has no fast path,
/// and its recoveries use the sizes of the old voters.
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
        MinVotes = voters.Length - faults - Spared;
        Counted = voters.Aggregate(VoteSet.Empty, (all, voter) => all.With(context.Quorums.IndexOf(voter)));
    }

    /// <summary>e: the number of voters that the fast path can do without.</summary>
    public int Spared { get; }

    /// <summary>n − e: the number of equal votes that the fast path needs.</summary>
    public int FastQuorum { get; }

    /// <summary>n − f − e: the minimum overlap of a fast quorum and a majority.</summary>
    public int MinVotes { get; }

    /// <summary>The members that may have formed a fast quorum.</summary>
    public VoteSet Counted { get; }

    /// <summary>The member's journal ID; zero if the epoch lists none.</summary>
    public ulong JournalOf(ReplicaId member) => _context.Epoch.Identity?.JournalOf(member) ?? 0;

    /// <summary>
    /// Whether the instance's coordinator has been removed or has a new journal. After that membership change, every
    /// majority would know of a commit on the fast path, and no voter is certain to have seen the proposal.
    /// </summary>
    public bool IsOrphan(Instance instance, Proposal proposal) =>
        _context.OldQuorums.IndexOf(instance.Owner) < 0 || (proposal.Journal != 0 && proposal.Journal != JournalOf(instance.Owner));
}
