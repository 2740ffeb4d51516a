using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>A replica's state for one instance (see EPaxosMessages.cs). Comments give the paper's names.</summary>
internal sealed class InstanceState(Instance id)
{
    public Instance Id { get; } = id;

    /// <summary>Every vote and commit sets this first, so its check guards the command and dependencies too.</summary>
    public Phase Phase
    {
        get;
        set => field = field != Phase.Committed ? value : throw new InvariantException(
            "a committed instance never changes", $"{Id} would be {value} anew");
    }

    /// <summary><c>bal</c>: the highest ballot joined. Zero is the coordinator's.</summary>
    public Ballot Promised
    {
        get;
        set => field = value >= field ? value : throw new InvariantException(
            "a ballot never decreases", $"that of {Id} would fall from {field} to {value}");
    }

    /// <summary><c>abal</c>: the ballot of the last <see cref="Accept"/>.</summary>
    public Ballot Voted { get; set; }

    /// <summary>
    /// <c>initCmd</c> and <c>initDep</c>. The proposal is kept even if a no-op replaces it, because recovery assumes
    /// that a voter had never seen a conflicting instance that its vote does not list.
    /// </summary>
    public Proposal? Proposal { get; set; }

    public bool IsNoOp { get; set; }

    /// <summary><c>dep</c>: the dependencies of the last vote, or of the commit.</summary>
    public Frontier Dependencies { get; set; } = Frontier.Empty;

    /// <summary>When a recoverer's ballot was joined; not durable.</summary>
    public TimeSpan? JoinedAt { get; set; }

    /// <summary>The highest vote count that a <see cref="Waiting"/> has reported; not durable.</summary>
    public int WaitsWithVotes { get; set; }

    /// <summary>Whether the instance was truncated. It must then not be saved again.</summary>
    public bool IsCut { get; set; }

    public bool IsCommitted => Phase == Phase.Committed;

    /// <summary><c>cmd</c>: null for a no-op, and without a vote.</summary>
    public Proposal? Value => IsNoOp || Phase == Phase.None ? null : Proposal;

    /// <summary>The approximate memory use in bytes.</summary>
    public int Size => 256 + (Proposal?.Size ?? 0);

    public Commit ToCommit(ReplicaId from) => new(from, Id, IsNoOp, Value, Dependencies);
}
