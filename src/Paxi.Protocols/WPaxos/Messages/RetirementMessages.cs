using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos.Messages;

// A key has a record of each session that has written it. Retirement replaces an idle session's records in all keys by
// one sequence number in ErasedSessions. "Forgetting clients" in docs/protocols/wpaxos.md explains why that is safe.
//
//   Learner              Sweeper                Sweeper of each participant
//     | RetireSessions --> |                      |
//     |                    | RetiringStep ------> |  seals a sweep without keys; the next epoch refuses those numbers
//
//   Learner              Owner                  Learner of each replica
//     | TrimSessions ----> |                      |
//     |                    | a no-op whose -----> |  removes the records from the key, which from now on skips the
//     |                    | SweepStamp lists them|  proposals with an earlier stamp

/// <summary>Learner → sweeper: these sessions have been idle since these sequence numbers.</summary>
internal sealed record RetireSessions(IReadOnlyList<KeyValuePair<ulong, long>> Sessions)
    : INoSerializationVerificationNeeded
{
    public static bool IsEnabled(ReplicaContext context) =>
        SweepStamp.Of(context.Epoch.Generation) is not null || context.AllowsSessionTrims;
}

/// <summary>Driver → participant: a step with its <see cref="SweepStep.Retired"/>, from feature level 5 on.</summary>
internal sealed record RetiringStep(SweepStep Step, VoteSet Absent) : IWireMessage
{
    public int SizeHint => Step.SizeHint + 16 + (WPaxosWire.MaxSessionBytes * Step.Retired.Count);
}

/// <summary>Learner → router → owner: the object has records of these retired sessions. It may be dropped.</summary>
internal sealed record TrimSessions(ObjectKey Object, IReadOnlyList<KeyValuePair<ulong, long>> Retired)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Says against which sweep's sessions the commands of a proposal were checked. It is part of the proposed value, so it
/// stays the same when a vote is proposed again.
/// </summary>
/// <param name="Epoch">The <see cref="KeyGeneration.SweptEpoch"/> of the first proposer.</param>
/// <param name="Retired">The sessions to remove from the object, with their retired sequence numbers.</param>
internal sealed record SweepStamp(long Epoch, IReadOnlyList<KeyValuePair<ulong, long>> Retired)
{
    /// <summary>
    /// This bit is set in the ID of the first sweep that retires sessions, and of all later ones. Every proposer thus
    /// knows from its epoch that it must add stamps, even if it has not yet learned the feature level.
    /// </summary>
    public const ulong SweepIdBit = 1UL << 63;

    public int Size => 12 + (WPaxosWire.MaxSessionBytes * Retired.Count);

    /// <summary>The stamp of a new proposal; null if no session was ever retired.</summary>
    public static SweepStamp? Of(KeyGeneration generation) =>
        (generation.SweepId & SweepIdBit) == 0 ? null : new(generation.SweptEpoch, []);

    public bool Equals(SweepStamp? other) => Epoch == other?.Epoch && Retired.SequenceEqual(other.Retired);

    public override int GetHashCode() => HashCode.Combine(Epoch, Retired.Count);
}
