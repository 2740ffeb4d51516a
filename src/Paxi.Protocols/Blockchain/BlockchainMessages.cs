// A proof-of-work chain [1], for teaching. Every replica mines on the heaviest chain that it knows. Two blocks on one
// parent are a fork; a replica that learns of a heavier branch goes over to it, and the requests of the branch that it
// leaves are mined again. A block is deep when it and those on top of it are `confirmations` many.
//
//   Client      Miner A                     Miner B
//     | ---------> | Request -----------------> |
//     |            | <--------------- Blocks: 1 |  holds the request
//     |            | Blocks: 2 ---------------> |  ... until block 1 is deep
//     |            | <---- View: prevote -----> |  "deep on my best chain"
//     |            | <--- View: precommit ----> |  "a majority says so"
//     | <--------- | executes                   |  executes
//
// Depth alone makes nothing final: both sides of a partition bury their own blocks. So by default a deep block is
// final only after two votes of a majority, as in [2] but for crashes alone; Finality.cs has the rules. With
// `finality = depth` there are no votes, and a partition can undo what was answered.
//
// Final blocks are the slots of the kernel's log, which executes them and hands them to whoever was away:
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

/// <summary>The commands that a client sent together: for everybody's pool, and then in a block.</summary>
internal sealed record Request(Batch Batch) : IWireMessage
{
    /// <summary>The same for a request that comes again.</summary>
    public UInt128 Hash { get; } = Block.HashOf(Batch.Payload.Span);

    /// <summary>With what it takes to keep it, so that a bound in bytes bounds the number too.</summary>
    public int SizeHint => 256 + Batch.Payload.Length;
}

/// <summary>A block that was just mined, or those that were asked for; parents first.</summary>
internal sealed record Blocks(ReplicaId From, IReadOnlyList<Block> Chain) : IWireMessage
{
    public int SizeHint => 8 + Chain.Sum(static block => block.Size);
}

/// <summary>Where a replica stands. All of it is on its disk, with the blocks that it names.</summary>
/// <param name="Tip">The end of its best chain.</param>
/// <param name="Final">Its last final block.</param>
internal sealed record View(ReplicaId From, BlockId Tip, BlockId Final, Votes Votes) : IWireMessage
{
    public int SizeHint => 200;

    public BlockId[] Named() => [Tip, Votes.Lock, Votes.Prevote ?? Final, Votes.Precommit ?? Final];
}

/// <summary>What a replica says in a round. A vote for a block is one for all below it too.</summary>
/// <param name="Lock">Whatever became final in an earlier round is this block or below it.</param>
internal sealed record Votes(long Round, BlockId Lock, BlockId? Prevote = null, BlockId? Precommit = null)
{
    /// <summary>Grows with each step of a replica.</summary>
    public long Step => (3 * Round) + (Precommit is not null ? 2 : Prevote is not null ? 1 : 0);
}

/// <summary>Asks for a block and those below it, as far as they are not below <paramref name="Tip"/> too.</summary>
internal sealed record Fetch(ReplicaId From, BlockId Wanted, BlockId Tip, BlockId Final) : IWireMessage
{
    public int SizeHint => 120;
}

/// <summary>The answer to a <see cref="Fetch"/> for a height that is final here, and so in the log alone.</summary>
/// <param name="IsRival">Another block than the asker's last final one is known to be final at that height.</param>
internal sealed record Behind(ReplicaId From, BlockId Final, bool IsRival) : IWireMessage;
