using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// A large range delete erases its keys with sweeps, so that no key needs a phase 1 or a slot (spec/sweeps.qnt). The
// state of a frozen key is final whether or not it has a value (SweepMessages.cs). The delete of the listed keys takes
// effect when the next epoch is decided.
//
//   Client                         Sweeper (the driver)             Learner
//     | EraseKeys (range) ---------> | LiveKeysQuery ---------------> |  lists the first keys, with their last slots
//     | <------------ Listed (offer) | <--------------- LiveKeysKnown |
//     | EraseKeys (range, offer) --> |  sweeps, with a DeletingStep
//     |                              |  the epoch ends, and the client repeats its command
//     | <------------- Ended (count) |
//
// 1. An offer fixes the keys and their slots, and ends with its epoch. A voter freezes a key only at that slot. So a
//    delayed or repeated command erases only values that were written before the client received the offer.
// 2. Only the driver starts the sweep of an offer, at most once, and it remembers the outcome (EraseOffers.cs). If it
//    has restarted, the outcome is unknown.
// 3. The driver answers when it has entered the next epoch, which other voters may not have. Each quorum of the old
//    epoch has a participant, which confirms no read of a frozen key, and the leases of absent voters have expired.
//    In a scan, a participant reports only the name of such a key, so the client reads it separately.
// 4. A backup waits for these keys as for undecided votes, counts their freezing as a proposal of the driver, and
//    records their erasure as a change (Paxi.Actors/Backups/README.md).
// 5. The erasure of a key refuses the earlier commands of its sessions (ErasedSessions.cs). So the driver lists a key
//    only if its clients are known to have received those results.
//
// The client deletes the keys that remain one by one.

/// <summary>Driver → participant: a step with <see cref="SweepStep.Deletes"/>.</summary>
internal sealed record DeletingStep(SweepStep Step, VoteSet Absent) : IWireMessage, ISweepMessage
{
    public int SizeHint => Step.SizeHint + 8;
}

/// <summary>Sweeper → learner: answered with <see cref="LiveKeysKnown"/>.</summary>
/// <param name="Includes">Selects the keys for which the reachable voters are enough.</param>
internal sealed record LiveKeysQuery(EraseRequest Request, Func<ObjectKey, bool> Includes)
    : INoSerializationVerificationNeeded, ISweepMessage;

/// <summary>Learner → sweeper: the first keys of the request's range that a sweep may erase.</summary>
/// <param name="Rest">The part of the range that the learner has not examined; null if there is none.</param>
internal sealed record LiveKeysKnown(EraseRequest Request, IReadOnlyList<DeadKey> Keys, KeyRange? Rest)
    : INoSerializationVerificationNeeded, ISweepMessage
{
    /// <summary>Whether one sweep could take no more keys.</summary>
    public bool IsFull { get; init; }

    /// <inheritdoc cref="DeadKeysKnown.IsCatchingUp"/>
    public bool IsCatchingUp { get; init; }
}
