using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Detector;

// Failure detection and pre-vote, for protocols that elect a leader. The detector works with two roles of its replica:
// the listener runs elections and leads, and the responder is the acceptor.
//
// The leader sends heartbeats. An acceptor acknowledges one only if it has not promised a higher ballot. A leader
// without recent acknowledgements from a phase-2 quorum cannot decide anything, so it steps down (check-quorum).
//
//   Detector (leader)      Detector (follower)      Responder (its acceptor)
//        | Heartbeat -----------> |                        |
//        |                        | HeartbeatHeard ------> |
//        |                        | <--------- Acknowledge |   a lease is granted in the same step
//        | <-------- HeartbeatAck |                        |
//
// A follower that hears no leader for a random time of one to two election timeouts first polls the other replicas. It
// becomes a candidate only if a phase-1 quorum hears no leader either. So a replica that can send but not receive does
// not depose a working leader, and one that returns from a partition brings no higher ballot. This is Raft's pre-vote
// (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 9.6). It compares no logs, because a Paxos candidate
// learns the entries that it lacks in phase 1.
//
//   Detector (suspects)      Detector (another)
//        | Poll ---------------> |
//        | <--------- PollAnswer |   agrees: it hears no leader either
//        | a phase-1 quorum agrees: ElectionDue to the listener
//
// A replica that could not serve requests as the leader is ineligible. It answers polls, but starts none.

/// <summary>The owner of the ballot leads and is alive.</summary>
/// <param name="Number">The sequence number of the heartbeat within its ballot, from 1.</param>
internal sealed record Heartbeat(ReplicaId From, Ballot Ballot, long Number) : IWireMessage;

/// <summary>Acknowledges a heartbeat: the sender's acceptor has not promised a higher ballot.</summary>
internal sealed record HeartbeatAck(ReplicaId From, Ballot Ballot, long Number) : IWireMessage;

/// <summary>A pre-vote request. It asks whether the receiver has lost contact with the leader too.</summary>
/// <param name="Round">The request number, which the answer repeats.</param>
internal sealed record Poll(ReplicaId From, long Round) : IWireMessage;

/// <summary>A pre-vote response. The sender agrees if it has lost contact with the leader too.</summary>
/// <param name="Round">The number of the <see cref="Poll"/>.</param>
internal sealed record PollAnswer(ReplicaId From, long Round, bool Agrees) : IWireMessage;

// Between the detector and the other roles of its replica.

/// <summary>Listener → detector: starts monitoring the leader.</summary>
/// <param name="IsNew">
/// Whether no leader is expected, as in a new cluster. The first poll then starts early. If there is a leader after
/// all, the peers refuse that poll.
/// </param>
internal sealed record Watch(bool IsNew) : INoSerializationVerificationNeeded
{
    /// <summary>Whether this replica led before the membership change. It then polls before the others do.</summary>
    public bool WasLeading { get; init; }
}

/// <summary>Listener → detector: sends a heartbeat. The leader requests one in every heartbeat interval.</summary>
internal sealed record StartHeartbeats(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>
/// Listener → detector: this replica is a candidate. The detector is idle until <see cref="StartHeartbeats"/> or
/// <see cref="StandDown"/>.
/// </summary>
internal sealed record Campaign : INoSerializationVerificationNeeded
{
    public static readonly Campaign Instance = new();
}

/// <summary>Listener → detector: this replica has stepped down, and is a follower.</summary>
/// <param name="Lost">Whether it lost an election. Consecutive losses cause an exponential back-off.</param>
internal sealed record StandDown(bool Lost) : INoSerializationVerificationNeeded;

/// <summary>Listener → detector: restarts the election timeout after a promise to another candidate.</summary>
internal sealed record GiveWay : INoSerializationVerificationNeeded
{
    public static readonly GiveWay Instance = new();
}

/// <summary>
/// Listener → detector: whether this replica may become a candidate, which it initially may. An ineligible replica
/// still acknowledges heartbeats and answers polls. When it becomes eligible, it polls soon if it hears no leader.
/// </summary>
internal sealed record Eligible(bool IsEligible) : INoSerializationVerificationNeeded;

/// <summary>Detector → responder: a heartbeat has arrived, from a peer or from this replica.</summary>
internal sealed record HeartbeatHeard(ReplicaId From, Ballot Ballot, long Number) : INoSerializationVerificationNeeded;

/// <summary>Responder → detector: acknowledges a heartbeat. To refuse one, the responder does not answer.</summary>
internal sealed record Acknowledge(ReplicaId From, Ballot Ballot, long Number) : INoSerializationVerificationNeeded;

/// <summary>Detector → listener: a peer leads. It is sent once for each ballot, and again after a suspicion.</summary>
internal sealed record LeaderHeard(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Detector → listener: the leader has missed three heartbeats. No election is due yet.</summary>
internal sealed record LeaderSuspected(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Detector → listener: a phase-1 quorum has granted the pre-vote, so an election should start.</summary>
internal sealed record ElectionDue : INoSerializationVerificationNeeded
{
    public static readonly ElectionDue Instance = new();

    /// <summary>The measured round trip, rounded down to heartbeat intervals. Add it to request timeouts.</summary>
    public TimeSpan RoundTrip { get; init; }
}

/// <summary>
/// Detector → listener: no phase-2 quorum has acknowledged a heartbeat of this ballot within
/// <see cref="DetectorOptions.ContactTimeout"/>.
/// </summary>
internal sealed record ContactLost(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>
/// Detector → listener: the set of members that acknowledge heartbeats, or the round trip, has changed.
/// </summary>
internal sealed record ContactChanged(Ballot Ballot, VoteSet Members) : INoSerializationVerificationNeeded
{
    /// <summary>The round trip to a phase-2 quorum, rounded like <see cref="ElectionDue.RoundTrip"/>.</summary>
    public TimeSpan RoundTrip { get; init; }
}

/// <summary>Detector → lease holder: the leader lease lasts until this time on the local monotonic clock.</summary>
internal sealed record LeaseExtended(Ballot Ballot, TimeSpan Until) : INoSerializationVerificationNeeded;

/// <summary>The detector's wire messages, for a protocol that has this role.</summary>
internal static class DetectorWire
{
    private const byte HeartbeatTag = 8;
    private const byte HeartbeatAckTag = 9;
    private const byte PollTag = 10;
    private const byte PollAnswerTag = 11;

    public static void Register(WireRegistry registry)
    {
        registry.Register<Heartbeat>(HeartbeatTag, KernelRoles.Detector,
            (message, writer) => Write(message.Ballot, message.Number, writer),
            (ref WireReader reader, ReplicaId from) => new Heartbeat(from, reader.Ballot(), reader.VarInt()));
        registry.Register<HeartbeatAck>(HeartbeatAckTag, KernelRoles.Detector,
            (message, writer) => Write(message.Ballot, message.Number, writer),
            (ref WireReader reader, ReplicaId from) => new HeartbeatAck(from, reader.Ballot(), reader.VarInt()));
        registry.Register<Poll>(PollTag, KernelRoles.Detector,
            (message, writer) => writer.VarInt(message.Round),
            (ref WireReader reader, ReplicaId from) => new Poll(from, reader.VarInt()));
        registry.Register(PollAnswerTag, KernelRoles.Detector, WritePollAnswer, ReadPollAnswer);
    }

    private static void Write(Ballot ballot, long number, WireWriter writer)
    {
        writer.Ballot(ballot);
        writer.VarInt(number);
    }

    private static void WritePollAnswer(PollAnswer message, WireWriter writer)
    {
        writer.VarInt(message.Round);
        writer.Bool(message.Agrees);
    }

    private static PollAnswer ReadPollAnswer(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt(), reader.Bool());
}
