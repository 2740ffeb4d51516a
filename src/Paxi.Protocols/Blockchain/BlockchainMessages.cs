// A proof-of-work chain [1], for teaching. Every replica mines on the heaviest chain that it knows. Two blocks with one
// parent are a fork. A replica that learns of a heavier branch switches to it, and mines the requests of the abandoned
// branch again. A block is "deep" when it has `confirmations` confirmations, counting itself.
//
//   Client      Miner A                     Miner B
//     | ---------> | Request -----------------> |
//     |            | <--------------- Blocks: 1 |  holds the request
//     |            | Blocks: 2 ---------------> |  ... until block 1 is deep
//     |            | <---- View: prevote -----> |  "deep on my best chain"
//     |            | <--- View: precommit ----> |  "a majority says so"
//     | <--------- | executes                   |  executes
//
// Depth alone makes nothing final, because both sides of a partition confirm their own blocks. So by default a deep
// block is final only after two votes of a majority, as in [2] but for crash faults only (Finality.cs). With `finality
// = depth` there are no votes, and a partition can undo acknowledged writes.
//
// Final blocks become the slots of the shared log component, which executes them and serves them to lagging replicas:
//
//   Miner A                     Miner B
//     | <--------- Blocks or View |  names a block that A lacks
//     | Fetch ------------------> |
//     | <----------------- Blocks |  while they are not final at B
//     | <----------------- Behind |  else: A's learner asks for the log
//
// The other differences from [1]:
//
//   - Each of the n miners waits for an exponentially distributed time with a mean of n block intervals, and then
//     searches for its nonce. This works in virtual time and keeps no core busy. The hashes are real, but too cheap to
//     deter an attacker. A live cluster has more forks, because its timers fire on the ticks of the scheduler.
//   - Between equal chains, the lower hash wins instead of the first one seen, because idle miners would never break
//     the tie.
//   - There are no timestamps and no retargeting, so blocks come more slowly while miners are down. The difficulty
//     rises while deep blocks wait for votes, which reduces forks on slow links and shortens chains in a partition.
//   - Blocks are not relayed, and final headers are not kept, because all miners are connected and trust each other.
//   - The pool is not on disk, because clients retry. A session makes a request that is mined twice take effect once.
//
// [1] Nakamoto, Bitcoin: A Peer-to-Peer Electronic Cash System, 2008.
// [2] Stewart and Kokoris-Kogia, GRANDPA: a Byzantine Finality Gadget, 2020.

using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Blockchain;

/// <summary>The commands that a client sent together. They are broadcast to all pools, and then mined.</summary>
internal sealed record Request(Batch Batch) : IWireMessage
{
    /// <summary>Identifies the request, so that duplicates are recognized.</summary>
    public UInt128 Hash { get; } = Block.HashOf(Batch.Payload.Span);

    /// <summary>Includes the memory overhead, so that a limit in bytes also limits the number of requests.</summary>
    public int SizeHint => 256 + Batch.Payload.Length;
}

/// <summary>A newly mined block, or the answer to a <see cref="Fetch"/>. Parents come first.</summary>
internal sealed record Blocks(ReplicaId From, IReadOnlyList<Block> Chain) : IWireMessage
{
    public int SizeHint => 8 + Chain.Sum(static block => block.Size);
}

/// <summary>A replica's best chain and votes. They are durable, as are the blocks that they name.</summary>
/// <param name="Tip">The end of its best chain.</param>
/// <param name="Final">Its last final block.</param>
internal sealed record View(ReplicaId From, BlockId Tip, BlockId Final, Votes Votes) : IWireMessage
{
    public int SizeHint => 200;

    public BlockId[] Named() => [Tip, Votes.Lock, Votes.Prevote ?? Final, Votes.Precommit ?? Final];
}

/// <summary>A replica's votes in a round. A vote for a block also counts for its ancestors.</summary>
/// <param name="Lock">Every block that became final in an earlier round is this one or an ancestor.</param>
internal sealed record Votes(long Round, BlockId Lock, BlockId? Prevote = null, BlockId? Precommit = null)
{
    /// <summary>A number that grows with each vote and round, and so orders a replica's views.</summary>
    public long Step => (3 * Round) + (Precommit is not null ? 2 : Prevote is not null ? 1 : 0);
}

/// <summary>Requests a block and its ancestors, except those on the chain of <paramref name="Tip"/>.</summary>
internal sealed record Fetch(ReplicaId From, BlockId Wanted, BlockId Tip, BlockId Final) : IWireMessage
{
    public int SizeHint => 120;
}

/// <summary>Answers a <see cref="Fetch"/> for a height that is final, and therefore only in the log.</summary>
/// <param name="IsRival">Whether the sender has a different final block at the requester's final height.</param>
internal sealed record Behind(ReplicaId From, BlockId Final, bool IsRival) : IWireMessage;
