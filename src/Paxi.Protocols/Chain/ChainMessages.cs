using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Chain;

// Chain replication [1], optionally with CRAQ [2].
//
// The in-sync replicas form a chain. The head assigns the next slot to each batch of writes. Each replica stores the
// batch, and then passes it to its successor. When the tail has stored it, all replicas have it, so it is decided. The
// tail notifies the head, which answers the client. The others learn of the decision with the next update.
//
//   Client       Head           Middle          Tail
//     | write --> |               |               |
//     |         (sync)            |               |
//     |           | Update -----> |               |
//     |           |             (sync)            |
//     |           |               | Update -----> |
//     |           |               |             (sync)
//     |           | <------------ | <---- Progress|
//     | <-------- | executes      |               | executes
//     |           |               |               |
//     | read -----------------------------------> |
//     | <---------------------------------------- |
//
// The head answers reads that arrive with writes from the state after that slot. They are not stored in the slot.
//
// With CRAQ, every replica answers reads, and the tail broadcasts each decision. A replica that has a possibly
// undecided write of the key asks the tail for its last decided slot, and answers from the state after that slot. It
// never waits for the write itself, because it already has everything that the tail has decided.
//
// A majority of the voters reconfigures the chain by deciding a new epoch (InSyncSet.cs). It drops a silent replica,
// and appends one that has caught up. The new head has every decided update. It rewrites its undecided entries in the
// epoch's ballot, and then appends an empty batch, the start marker. A replica that has the marker has everything
// before it. Updates carry no ballot, because a message is accepted only in the epoch in which it was sent.
//
// When the only replica that had everything loses its disk, the head of the next epoch first gathers the log
// from all the others (Gathering.cs).
//
// A replica that answers reads locally must know that nothing is decided without it, so it needs a lease
// (ReadLeases.cs). Without one, a read waits for a slot.
//
// A repair needs no joint epoch: a decision needs every member of the chain, so each member has every write that was
// decided in its epoch. This one rule replaces those of [1] for the head, the middle and the tail, and also covers
// simultaneous failures. Unlike in [2], undecided writes are only in the log, so the chain can use the shared learner.
//
// [1] van Renesse and Schneider: Chain Replication for Supporting High Throughput and Availability. OSDI 2004.
// [2] Terrace and Freedman: Object Storage on CRAQ. USENIX ATC 2009.

/// <summary>Passes a slot to the successor. It is durable at the sender and at all servers before it.</summary>
/// <param name="Decided">Every slot up to this one is decided.</param>
/// <param name="Begins">The slot of the epoch's start marker; 0 if the sender does not know it.</param>
internal sealed record Update(ReplicaId From, long Slot, long Decided, long Begins, Batch Batch) : IWireMessage
{
    public int SizeHint => 40 + Batch.Payload.Length;
}

/// <summary>
/// Reports the last decided slot. The tail sends it immediately to the head, or with CRAQ to all servers. Periodically,
/// the tail sends it to all, and every other server to its successor.
/// </summary>
/// <param name="Begins">As in <see cref="Update"/>.</param>
internal sealed record Progress(ReplicaId From, long Decided, long Begins) : IWireMessage;

/// <summary>Requests the last decided slot. CRAQ asks the tail; a server outside the chain asks any.</summary>
/// <param name="Round">The sender's number for this query.</param>
internal sealed record DecidedQuery(ReplicaId From, long Round) : IWireMessage;

/// <summary>The last decided slot. Members of the chain get it only after the start marker is decided.</summary>
internal sealed record DecidedTo(ReplicaId From, long Round, long Decided) : IWireMessage;

/// <summary>Requests the entries from this slot on, for a head that may lack decided ones (Gathering.cs).</summary>
internal sealed record Gather(ReplicaId From, long Slot) : IWireMessage;

/// <summary>The next undecided entries from <paramref name="Slot"/> on; empty if there are no more.</summary>
/// <param name="Decided">Every slot up to this one is decided, and can be fetched from the sender.</param>
internal sealed record Gathered(ReplicaId From, long Slot, long Decided, IReadOnlyList<LogEntry> Entries) : IWireMessage
{
    public int SizeHint => 40 + LogWire.SizeOf(Entries);
}
