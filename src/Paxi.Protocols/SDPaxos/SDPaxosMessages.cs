using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.SDPaxos;

// SDPaxos [1].
//
// Every replica sends the commands of its own clients to all others, numbered: its command log. One replica, the
// sequencer of a view, only says whose turn it is in each slot of the ordering log. A replica that has both a slot's
// order and its command votes: it writes the two as one entry. It votes slot after slot, so one number says how far it
// is. A slot is decided when a majority has voted for it in one view. The votes go to the command's owner, which
// executes and answers. An order leaves the sequencer when its own vote is durable, so with three replicas the owner's
// vote is the last one that is needed:
//
//   Client      Owner              Sequencer            Third
//     | -------> | CAccept ---------> |                   |
//     |          | CAccept -----------------------------> |
//     |          |                  (sync)                |
//     |          | <--------- OAccept | OAccept --------> |
//     |        (sync)                 |                 (sync)
//     | <------- | OAck ------------> |                   |
//
// With more replicas the owner waits for the OAck of others, half a round trip more. With exactly five it need not: the
// other three are witnesses, who write a command down before they know its slot.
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
// The owner decides a slot of its own when a witness holds the command, and a witness has voted up to a slot behind which
// there is nothing but the owner's commands, one after the other. A view change hears three replicas. If the sequencer
// or the owner is among them, it finds the vote. Otherwise it hears all three witnesses, so it knows who the owner is,
// and puts the commands that they hold of it behind the last slot that they voted for: where they were.
//
// A view is a ballot, and a view change is phase 1 of Multi-Paxos with that addition. The new sequencer orders again what
// it found, then a no-op, the barrier. Behind it all command logs begin anew, and owners send again what they have not
// seen decided; sessions make one effect of two copies.
//
//   Candidate            Others
//     | ViewRequest -----> |
//     |                  (sync)
//     | <-------- ViewVote |    of a majority
//   (sync)                 |
//     | OAccept ---------> |    what was found, with the commands; then the barrier
//
// The sequencer orders only commands that it has. Whoever lacks one, as of an owner that died while it sent, asks there:
//
//   Replica              Sequencer
//     | <--------- OCommit |    with each heartbeat
//     | Missing ---------> |    it has not got as far as the one before said
//     | <--------- OAccept |    with the command
//
// Unlike in [1], a command goes to all replicas instead of a majority, because all of them execute it. An order
// contains the command's index, which restarts in each view, so snapshots need no counters. A joint epoch has no
// witnesses.
//
// [1] Zhao, Zhang, Yang, Wu, Dai: SDPaxos: Building Efficient Semi-Decentralized Geo-replicated State Machines. SoCC 2018.

/// <summary>What is said within a view whose sequencer was elected.</summary>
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

/// <summary>Witness → owner: its commands up to this index are durable here, and so are the votes up to this slot.</summary>
internal sealed record CAck(ReplicaId From, Ballot View, long Index, long Slot) : IViewMessage;

/// <summary>Sequencer → all: it is the owner's turn in this slot, and the sequencer's vote for that is durable.</summary>
/// <param name="Turns">
/// For each member the index of its last command up to and with this slot, so the owner's names the command. Empty before
/// the barrier.
/// </param>
/// <param name="Commit">Every slot up to this one is decided.</param>
/// <param name="Batch">Null where the owner has sent it.</param>
internal sealed record OAccept(
    ReplicaId From, Ballot View, long Slot, ReplicaId Owner, ImmutableArray<long> Turns, long Commit, Batch? Batch) : IViewMessage
{
    public int SizeHint => 48 + (8 * Turns.Length) + (Batch?.Payload.Length ?? 0);
}

/// <summary>Every slot up to this one has the sender's durable vote of this view, or is known there to be decided.</summary>
internal sealed record OAck(ReplicaId From, Ballot View, long Slot) : IViewMessage;

/// <summary>Sequencer → all, with each heartbeat; answered by <see cref="OAck"/>.</summary>
/// <param name="Commit">Every slot up to this one is decided.</param>
/// <param name="Last">The last slot whose order was sent.</param>
/// <param name="Barrier">Earlier views have decided nothing from this slot on.</param>
internal sealed record OCommit(ReplicaId From, Ballot View, long Commit, long Last, long Barrier) : IViewMessage;

/// <summary>To the sequencer: send the orders from this slot on, with their commands.</summary>
internal sealed record Missing(ReplicaId From, Ballot View, long FirstSlot) : IViewMessage;

/// <summary>Candidate → all: take part in no earlier view, and tell your votes from that slot on.</summary>
internal sealed record ViewRequest(ReplicaId From, Ballot View, long FirstSlot) : IWireMessage;

/// <summary>A chunk of the answer, as <see cref="Paxos.Promise"/>.</summary>
/// <param name="Testimony">In the last chunk of a replica that has been one of five.</param>
internal sealed record ViewVote(
    ReplicaId From, Ballot View, long FirstSlot, bool IsLast, long Truncated, long Decided, IReadOnlyList<LogEntry> Entries,
    WitnessReport? Testimony) : IWireMessage
{
    public int SizeHint => 256 + LogWire.SizeOf(Entries) + (Testimony?.Held.Sum(static held => held.Size) ?? 0);
}

/// <summary>The sender has promised this view, which is later than the one it was addressed in.</summary>
internal sealed record ViewReject(ReplicaId From, Ballot Promised) : IWireMessage;

/// <summary>What a replica knows of the last view of five members whose barrier it has reached.</summary>
/// <param name="Slot">It has voted up to here.</param>
/// <param name="Turns">As in the <see cref="OAccept"/> of that slot.</param>
/// <param name="Held">Commands that follow these turns.</param>
internal sealed record WitnessReport(
    Ballot View, ImmutableArray<ReplicaId> Members, long Slot, ImmutableArray<long> Turns, IReadOnlyList<HeldCommand> Held);

/// <summary>A batch of a command log that has no slot yet.</summary>
internal sealed record HeldCommand(ReplicaId Owner, long Index, Batch Batch)
{
    /// <summary>About how many bytes it takes on the wire.</summary>
    public int Size => LogEntry.Overhead + Batch.Payload.Length;
}
