using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// A key has a record of each session that has written it. Retirement replaces an idle session's records in all keys by
// one sequence number in ErasedSessions.
//
//   Learner              Sweeper                Sweeper of each participant
//     | RetireSessions --> |                      |
//     |                    | RetiringStep ------> |  seals a sweep without keys; the next epoch refuses those numbers
//
//   Learner              Owner                  Learner of each replica
//     | TrimSessions ----> |                      |
//     |                    | a no-op whose -----> |  removes the records from the key, which from now on skips the
//     |                    | SweepStamp lists them|  proposals with an earlier stamp
//
// A trim changes no value or revision, and moves no key. It takes up to three writes of the key, some minutes apart,
// without a restart of its owner. A key that nobody writes keeps its records. Retirement needs sweeps and write
// limits, so there is none with a custom state machine or with store.revisions = off.
//
// No write is executed twice, because of four rules:
//   1. From the sweep's epoch on, no replica proposes a write at or below a retired number. A late retry would find no
//      record in the key.
//   2. An owner trims only the numbers of a committed sweep, which an absent or new replica copies before it proposes
//      in that epoch. Otherwise the next owner would propose the retry.
//   3. A trim keeps a session that has a higher number in the key, because no replica refuses that write.
//   4. Each proposal names the last sweep that its first proposer knew. After a trim, the key skips proposals that name
//      an earlier one, because phase 1 could revive an old vote for a retry in a slot after the trim.
// A skipped proposal was never acknowledged, because its proposer did not know the slot of the trim to be decided. The
// records of a transaction are never skipped, because they are proposed only when all earlier slots are decided.
//
// Clocks only decide when a session is retired. It stays open, because its next write has a higher number. Only a write
// that is still being retried after the idle time ends as unknown.
//
// A replica keeps the 32,768 retired sessions with the highest IDs, or sessions.max if that is lower. It evicts the
// others, raises a floor above their IDs, and refuses every write of an unknown session below the floor. An eviction
// only adds to the refused writes, so the rules hold with any clocks, and with floors that differ between replicas.
//
// Clients replace their sessions before the floor reaches them (SessionLifecycle.cs):
//   - Once 16,384 retired sessions have higher IDs, a replica still serves a session, but asks for a new one. No write
//     that was sent moves to the new session.
//   - A replica refuses to open such a session, and names the lowest ID that it accepts, so a client's clock may be
//     wrong.
//   - A client that has not written for five minutes repeats its opening.
// Another 16,384 sessions must be retired before an accepted session is evicted. The lowest accepted ID advances by at
// most 8,192 sessions in twelve times sessions.result-retention, so an eviction takes at least six minutes by default.
// A client can still get an unknown outcome if it has overdue commands for that long, or if that setting is 25 s or
// less.
//
// A large sweep can make all clients of a similar age replace their sessions at once. A key then has two records for
// each of them until the next trim, which halves its limit of 1,024. A key that has exceeded that limit is never
// erased, and retirement does not repair it.

/// <summary>Learner → sweeper: these sessions have been idle since these sequence numbers.</summary>
internal sealed record RetireSessions(IReadOnlyList<KeyValuePair<ulong, long>> Sessions)
    : INoSerializationVerificationNeeded, ISweepMessage
{
    public static bool IsEnabled(ReplicaContext context) =>
        SweepStamp.Of(context.Epoch.Generation) is not null || context.AllowsSessionTrims;
}

/// <summary>Driver → participant: a step with its <see cref="SweepStep.Retired"/>.</summary>
internal sealed record RetiringStep(SweepStep Step, VoteSet Absent) : IWireMessage, ISweepMessage
{
    public int SizeHint => Step.SizeHint + 16 + (WPaxosWire.MaxSessionBytes * Step.Retired.Count);
}

/// <summary>Learner → router → owner: the object has records of these retired sessions. It may be dropped.</summary>
internal sealed record TrimSessions(ObjectKey Object, IReadOnlyList<KeyValuePair<ulong, long>> Retired)
    : INoSerializationVerificationNeeded, ISweepMessage;
