using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

// Leadership transfer, for protocols with one leader.
//
//   Leader                            Successor                  Other voters
//     | Probe ---------------------------> |                          |    the leader keeps serving
//     |                                    | Ping ------------------> |    unless the two of them are a quorum
//     |                                    | <------------------ Pong |
//     | <--------------------------- Ready |                          |
//   stops proposing, and waits for the slots in flight                |
//   steps down, and so ends its lease      |                          |
//     | Resigned ------------------------> | -----------------------> |    they release the lease, and hold requests
//     |                                    | an ordinary election, without a pre-vote
//
// Safety depends on one rule: a leader sends Resigned only after it has left its ballot for good. If the successor
// does not take over, the former leader campaigns with a new ballot. A delayed or duplicated Resigned therefore still
// states a fact, and releases only leases that nobody uses. The other notes only select the successor.

/// <summary>The kinds of <see cref="HandoverNote"/>.</summary>
public enum HandoverStep : byte
{
    /// <summary>The leader asks whether the receiver could take over.</summary>
    Probe,

    /// <summary>The same, but only a receiver that prefers its own zone to the leader's answers.</summary>
    ProbePreferred,

    /// <summary>The sender is caught up, reaches a quorum and could take over.</summary>
    Ready,

    /// <summary>The sender will not take over, so the leader need not wait for it.</summary>
    Declined,

    /// <summary>The sender has left the ballot, and will never use its lease again.</summary>
    Resigned,

    /// <summary>A voter that was probed checks whether it reaches the receiver.</summary>
    Ping,

    /// <summary>The sender has received a <see cref="Ping"/>, is not stopping, and its journal responds.</summary>
    Pong,
}

/// <summary>A message between the <see cref="LeaderHandover"/> components of two replicas.</summary>
/// <param name="From">The sender.</param>
/// <param name="Step">What the message says.</param>
/// <param name="Ballot">The ballot of the leader that hands over.</param>
/// <param name="Probe">The number of the probe, in a probe and its answer.</param>
/// <param name="Slot">In a probe, the slot that the receiver must have executed.</param>
/// <param name="Successor">In <see cref="HandoverStep.Resigned"/>, the replica that should campaign.</param>
public sealed record HandoverNote(
    ReplicaId From, HandoverStep Step, Ballot Ballot, long Probe = 0, long Slot = 0, ReplicaId Successor = default)
    : IWireMessage
{
    /// <summary>Registers the message for the role that has the <see cref="LeaderHandover"/>.</summary>
    public static void Register(WireRegistry registry, byte tag, string role)
    {
        ArgumentNullException.ThrowIfNull(registry);
        registry.Register<HandoverNote>(tag, role,
            static (note, writer) =>
            {
                writer.Byte((byte)note.Step);
                writer.Ballot(note.Ballot);
                writer.VarInt(note.Probe);
                writer.VarInt(note.Slot);
                writer.Replica(note.Successor);
            },
            static (ref WireReader reader, ReplicaId from) => new HandoverNote(
                from, (HandoverStep)reader.Byte((byte)HandoverStep.Pong), reader.Ballot(), reader.VarInt(),
                reader.VarInt(), reader.Replica()));
    }
}
