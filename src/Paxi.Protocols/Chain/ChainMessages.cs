using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Chain;

// Chain replication [1], and CRAQ [2] by a setting.
//
// The replicas that take part stand in a row. The head gives each batch of writes the next slot and writes it down; each replica that has it on its disk hands it to the next one. What the tail has on its disk all
// have: it is decided. The tail says so, and the head, which knows who asked, answers; the others hear it with the next update.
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
// Reads that come together with writes go with them: the head answers them from the state after that slot. They take no place in it.
//
// CRAQ: every replica answers reads, and the tail says to all at once what is decided. One that has a write of the key which it does not know to be decided asks the tail how far that is, and answers with the state after that slot. It never waits for the
// write itself: whatever the tail has decided is here.
//
// A chain never decides by itself who is dead. Its epochs do, by a majority of the voters (Epochs/InSyncSet.cs): who is silent is left out, who has caught up is put behind the tail. In a new epoch the head, which has all
// that was ever decided, writes what it has beyond that again, in the ballot of the epoch, and an empty batch behind it: the epoch's beginning. Who has that one has everything before it. No number of a
// ballot goes over the wire, for a message is taken in its own epoch only.
//
// When the only replica that had everything loses its disk, the head of the next epoch first gathers the log
// from all the others (Gathering.cs).
//
// Who serves reads alone must know that nothing is decided without it, so it needs a lease (Epochs/ReadLeases.cs). Without one a read waits for a slot.
//
// A repair needs no joint epoch: a decision needs every member of the chain, so each member has every write that was
// decided in its epoch. This one rule replaces those of [1] for the head, the middle and the tail, and also covers
// simultaneous failures. Unlike in [2], undecided writes are only in the log, so the chain can use the shared learner.
//
// [1] van Renesse and Schneider: Chain Replication for Supporting High Throughput and Availability. OSDI 2004.
// [2] Terrace and Freedman: Object Storage on CRAQ. USENIX ATC 2009.

/// <summary>To the next one in the chain: this batch is in this slot, durably, at all before you.</summary>
/// <param name="Decided">Every slot up to this one is decided.</param>
/// <param name="Begins">The slot that is the epoch's beginning; 0 while the sender does not know.</param>
public sealed record Update(ReplicaId From, long Slot, long Decided, long Begins, Batch Batch) : IWireMessage
{
    public int SizeHint => 40 + Batch.Payload.Length;
}

/// <summary>Every slot up to <paramref name="Decided"/> is decided: at once from the tail to the head, with CRAQ to all; and now and then from the tail to all, and from each to the next one.</summary>
/// <param name="Begins">As in <see cref="Update"/>.</param>
public sealed record Progress(ReplicaId From, long Decided, long Begins) : IWireMessage;

/// <summary>Up to where is it decided? CRAQ asks the tail, and a replica that was left out anybody.</summary>
/// <param name="Round">The asker's number for this question.</param>
public sealed record DecidedQuery(ReplicaId From, long Round) : IWireMessage;

/// <summary>The answer. One that takes part gets it only of a replica that has all that was decided before the epoch.</summary>
public sealed record DecidedTo(ReplicaId From, long Round, long Decided) : IWireMessage;

/// <summary>From the head of an epoch in which nobody has everything: what do you have from this slot on?</summary>
public sealed record Gather(ReplicaId From, long Slot) : IWireMessage;

/// <summary>The answer: the first of the entries from <paramref name="Slot"/> on that are not known to be decided, each with its ballot; none when there are no more.</summary>
/// <param name="Decided">Every slot up to this one is decided, and can be fetched from the sender.</param>
public sealed record Gathered(ReplicaId From, long Slot, long Decided, IReadOnlyList<LogEntry> Entries) : IWireMessage
{
    public int SizeHint => 40 + LogWire.SizeOf(Entries);
}
