using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Dynamo;

/// <summary>The states of a <see cref="QuorumRequest"/>, in the order in which it passes through them.</summary>
internal enum RequestState
{
    /// <summary>No other node has been asked yet.</summary>
    Created,

    /// <summary>It waits for R or W answers.</summary>
    Waiting,

    /// <summary>The client has its answer. A read still collects late answers, for read repair.</summary>
    Answered,

    Ended,
}

/// <summary>The paper's state machine for one get or put at its coordinator (Dynamo, section 5).</summary>
/// <param name="Command">The command without its context, as the state machine expects it.</param>
/// <param name="Needed">The answers that it needs on each ring.</param>
internal sealed record QuorumRequest(
    long Number, ClientRequest Client, ReadOnlyMemory<byte> Command, ObjectKey Key, bool IsRead, int Needed)
{
    public int Partition { get; } = Ring.PartitionOf(Key);

    public bool WantsSiblings { get; init; }

    public RequestState State { get; private set; }

    /// <summary>The versions that a put stores, or the merge of those that a get has found.</summary>
    public Versions Versions { get; set; } = Versions.None;

    /// <summary>The size of <see cref="Versions"/>, or 0 while they are shared with the table.</summary>
    public int HeldBytes { get; set; }

    /// <summary>The digest of the coordinator's row when the get began. A node with the same sends no data.</summary>
    public Digest LocalDigest { get; set; }

    /// <summary>The nodes that were asked as members of the old ring.</summary>
    public VoteSet AskedOld { get; set; }

    /// <summary>The nodes that were asked as members of the new ring.</summary>
    public VoteSet AskedNew { get; set; }

    public VoteSet Asked => AskedOld.Union(AskedNew);

    public VoteSet Answered { get; set; }

    /// <summary>The nodes that have answered a get with exactly <see cref="Versions"/>.</summary>
    public VoteSet UpToDate { get; set; }

    public TimeSpan BeganAt { get; set; }

    public TimeSpan SentAt { get; set; }

    public void MoveTo(RequestState next) => State = next > State ? next : throw new InvariantException(
        "a request begins, is answered and ends at most once", $"request {Number} would go from {State} to {next}");
}
