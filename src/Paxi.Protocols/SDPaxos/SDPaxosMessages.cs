using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.SDPaxos;

// SDPaxos [1].
//
// Each replica is the "owner" of its clients' commands. It numbers them in its command log, and broadcasts them. One
// replica, the sequencer of a view (ballot), only assigns each slot of the ordering log to an owner; that assignment is
// an "order". A replica that has both the order and the command votes by storing them as one entry. It votes in slot
// order, so one number reports its progress. A slot is decided when a majority has voted for it in one view. The votes
// go to the owner, which executes the command and answers. The sequencer sends an order when its own vote is durable,
// so with three replicas the owner's vote completes the majority:
//
//   Client      Owner              Sequencer            Third
//     | -------> | CAccept ---------> |                   |
//     |          | CAccept -----------------------------> |
//     |          |                  (sync)                |
//     |          | <--------- OAccept | OAccept --------> |
//     |        (sync)                 |                 (sync)
//     | <------- | OAck ------------> |                   |
//
// With more replicas, the owner waits for further OAcks, which adds half a round trip. Exactly five replicas avoid
// that: the other three act as witnesses, which store a command before they know its slot.
//
//   Client      Owner              Sequencer            Witnesses
//     | -------> | CAccept ---------> |                   |
//     |          | CAccept -----------------------------> |
//     |          |                  (sync)              (sync)
//     |          | <--------- OAccept | OAccept --------> |
//     |          | <-------------------------------- CAck |
//     |        (sync)                 |                   |
//     | <------- |                    |                   |
//
// The owner decides its slot when a witness holds the command, and a witness has voted up to a slot that is followed
// only by consecutive commands of that owner. A view change hears from three replicas. If they include the sequencer or
// the owner, it finds the vote. Otherwise they are the three witnesses, which identifies the owner. It then appends
// that owner's held commands after the last slot in which a witness voted, which restores their original slots.
//
// A view change is phase 1 of Multi-Paxos with that addition. The new sequencer orders the recovered slots again, and
// then a no-op, the "barrier". After it, all command logs restart, and owners resend the commands that they have not
// seen decided. Sessions ensure that a duplicate takes effect only once.
//
//   Candidate            Others
//     | ViewRequest -----> |
//     |                  (sync)
//     | <-------- ViewVote |    of a majority
//   (sync)                 |
//     | OAccept ---------> |    the recovered slots, with their commands; then the barrier
//
// The sequencer orders only commands that it has, so it can resend one whose owner crashed during the broadcast:
//
//   Replica              Sequencer
//     | <--------- OCommit |    with each heartbeat
//     | Missing ---------> |    if it lacks an order that the previous OCommit announced
//     | <--------- OAccept |    with the command
//
// Unlike in [1], a command goes to all replicas instead of a majority, because all of them execute it. An order
// contains the command's index, which restarts in each view, so snapshots need no counters. A joint epoch has no
// witnesses.
//
// [1] Zhao et al.: SDPaxos: Building Efficient Semi-Decentralized Geo-replicated State Machines. SoCC 2018.

/// <summary>A message of normal operation, in a view whose sequencer has been elected.</summary>
internal interface IViewMessage : IWireMessage
{
    ReplicaId From { get; }

    Ballot View { get; }
}

/// <summary>Owner → all: the next batch of its command log.</summary>
/// <param name="Index">See <see cref="CommandLog"/>.</param>
internal sealed record CAccept(ReplicaId From, Ballot View, long Index, Batch Batch) : IViewMessage
{
    public int SizeHint => 32 + Batch.Payload.Length;
}

/// <summary>Witness → owner: the owner's commands up to this index, and votes up to this slot, are durable.</summary>
internal sealed record CAck(ReplicaId From, Ballot View, long Index, long Slot) : IViewMessage;

/// <summary>Sequencer → all: an order, which assigns the slot to the owner. The sender's vote is durable.</summary>
/// <param name="Turns">
/// For each member, the index of its last command up to and including this slot. The owner's entry therefore identifies
/// the command. It is empty before the barrier.
/// </param>
/// <param name="Commit">Every slot up to this one is decided.</param>
/// <param name="Batch">The command; null if its owner has broadcast it.</param>
internal sealed record OAccept(
    ReplicaId From, Ballot View, long Slot, ReplicaId Owner, ImmutableArray<long> Turns, long Commit, Batch? Batch) : IViewMessage
{
    public int SizeHint => 48 + (8 * Turns.Length) + (Batch?.Payload.Length ?? 0);
}

/// <summary>For each slot up to this one, the sender has a durable vote in this view, or the decision.</summary>
internal sealed record OAck(ReplicaId From, Ballot View, long Slot) : IViewMessage;

/// <summary>Sequencer → all, with each heartbeat; answered by <see cref="OAck"/>.</summary>
/// <param name="Commit">Every slot up to this one is decided.</param>
/// <param name="Last">The last slot whose order was sent.</param>
/// <param name="Barrier">Earlier views have decided nothing from this slot on.</param>
internal sealed record OCommit(ReplicaId From, Ballot View, long Commit, long Last, long Barrier) : IViewMessage;

/// <summary>Replica → sequencer: requests the orders from this slot on, with their commands.</summary>
internal sealed record Missing(ReplicaId From, Ballot View, long FirstSlot) : IViewMessage;

/// <summary>Phase 1a: requests a promise to join no earlier view, and the votes from that slot on.</summary>
internal sealed record ViewRequest(ReplicaId From, Ballot View, long FirstSlot) : IWireMessage;

/// <summary>Phase 1b: one chunk of the answer, as in <see cref="Paxos.Promise"/>.</summary>
/// <param name="WitnessState">The witness state, in the last chunk of a replica that was one of five voters.</param>
internal sealed record ViewVote(
    ReplicaId From, Ballot View, long FirstSlot, bool IsLast, long Truncated, long Decided, IReadOnlyList<LogEntry> Entries,
    WitnessReport? WitnessState) : IWireMessage
{
    public int SizeHint => 256 + LogWire.SizeOf(Entries) + (WitnessState?.Held.Sum(static held => held.Size) ?? 0);
}

/// <summary>Rejects a message, because the sender has promised this later view.</summary>
internal sealed record ViewReject(ReplicaId From, Ballot Promised) : IWireMessage;

/// <summary>A witness's state in the last view of five voters in which it reached the barrier.</summary>
/// <param name="Slot">The last slot in which the witness has voted.</param>
/// <param name="Turns">As in the <see cref="OAccept"/> of that slot.</param>
/// <param name="Held">The stored commands that follow those indexes, and have no slot yet.</param>
internal sealed record WitnessReport(
    Ballot View, ImmutableArray<ReplicaId> Members, long Slot, ImmutableArray<long> Turns, IReadOnlyList<HeldCommand> Held);

/// <summary>A batch of a command log that has no slot yet.</summary>
internal sealed record HeldCommand(ReplicaId Owner, long Index, Batch Batch)
{
    /// <summary>The approximate encoded size in bytes.</summary>
    public int Size => LogEntry.Overhead + Batch.Payload.Length;
}
