using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Zones;

// The mechanism that vpaxos and wankeeper share: objects move between Multi-Paxos groups.
//
// Each replica is in two groups: that of its zone, and the "wide" group of all replicas. A group keeps a "row" for each
// object that it knows, which says whether it serves the object. A row changes only by a "step", which is a command in
// the group's log. So a new leader knows every step, and each client command is ordered before or after it.
//
// The rows are the only record of a move. The owners role (ZoneOwnersActor) passes an object's two rows, its "view", to
// the protocol's rules, which return the next step. It resends that step until the rows change. A step
// names the ballot that it expects, so a duplicate, a delayed step or one from a lagging replica has no effect.
//
//   Gateway     Owners                        Group (leader, acceptor, learner)
//     | Propose -> | served here: ---------------> | executes, or returns commands whose objects have left
//     | <- PassOn  | served elsewhere              |
//     |            | on its way: waits             |
//     |            | Steps ----------------------> | changes rows          (also to the leader of another group)
//     |            | <---------------- RowsChanged |

/// <summary>A command that changes an object's row in a group.</summary>
/// <param name="Verb">The kind of step, as the protocol's rules define it.</param>
/// <param name="Ballot">The ballot of the object to which the step applies.</param>
internal sealed record Step(string Verb, ObjectKey Object, long Ballot) : IFormattable
{
    /// <summary>
    /// Gives an idle group a slot in which results can expire. No rules know this verb, so it changes no row, in any
    /// release.
    /// </summary>
    public static readonly Step Expire = new("expire", default, 0);

    /// <summary>The zone to which the object moves.</summary>
    public int Zone { get; init; }

    /// <summary>The ballot that must precede <see cref="Ballot"/>.</summary>
    public long Before { get; init; }

    /// <summary>The <see cref="Row.Version"/> of <see cref="State"/>.</summary>
    public long Version { get; init; }

    /// <summary>The object with its sessions; empty for one that was never written.</summary>
    public byte[] State { get; init; } = [];

    public int SizeHint => 48 + Object.Length + State.Length;

    /// <summary>Formats the step for transcripts.</summary>
    public string ToString(string? format, IFormatProvider? formatProvider) => string.Create(formatProvider,
        $"{Verb} {Object} {Ballot}{(Zone > 0 ? $" to zone {Zone}" : "")}{(State.Length > 0 ? " with its state" : "")}");
}

/// <summary>Asks a group's leader to log these steps. There is no reply: the wide log shows the outcome.</summary>
/// <param name="Group">A zone, or <see cref="ZoneRules.Wide"/>.</param>
/// <param name="Hops">How often the message has been forwarded.</param>
internal sealed record Steps(int Group, byte Hops, IReadOnlyList<Step> Commands) : IWireMessage
{
    public int SizeHint => 8 + Commands.Sum(static step => step.SizeHint);
}

// Between the roles of one replica.

/// <summary>Learner → owners: the rows that a slot has changed.</summary>
internal sealed record RowsChanged(int Group, IReadOnlyList<(ObjectKey Object, Row Row)> Rows)
    : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: all rows of a restored snapshot. The receiver takes over the dictionary.</summary>
internal sealed record RowsRestored(int Group, Dictionary<ObjectKey, Row> Rows) : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: the group has not answered these commands, so they must be routed again.</summary>
internal sealed record NotServed(Batch Batch) : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: the object is too large to move or to copy.</summary>
internal sealed record TooLarge(ObjectKey Object, int Bytes) : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: the answer to <see cref="CopyQuery"/>.</summary>
/// <param name="Filled">The requested steps, with the current states of their objects.</param>
/// <param name="Left">Objects that did not fit.</param>
internal sealed record Copied(IReadOnlyList<PendingStep> Filled, IReadOnlyList<ObjectKey> Left) : INoSerializationVerificationNeeded;

/// <summary>An internal read that requests copies of objects that the group keeps serving.</summary>
internal sealed class CopyQuery(IReadOnlyList<PendingStep> pendingSteps) : Batch(0, default)
{
    public IReadOnlyList<PendingStep> PendingSteps => pendingSteps;
}

/// <summary>An internal read that is answered with <see cref="ExpiryDue"/> if results wait to expire.</summary>
internal sealed class ExpiryQuery() : Batch(0, default);

/// <summary>Learner → owners: the group needs a slot, so that results can expire.</summary>
internal sealed record ExpiryDue(int Group) : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: this many bytes of results have expired.</summary>
internal sealed record ResultsExpired(long Bytes) : INoSerializationVerificationNeeded;

/// <summary><see cref="CatchUpActor"/> → owners: one of the replica's two groups has caught up.</summary>
internal sealed record GroupCaughtUp : INoSerializationVerificationNeeded
{
    public static readonly GroupCaughtUp Instance = new();
}

/// <summary>Reads that any copy may answer.</summary>
internal sealed class StaleReads(Batch reads) : Batch(reads.Count, reads.Payload);

/// <summary>Steps encoded as a batch. It keeps them, so that a refused batch can go to the leader.</summary>
internal sealed class StepBatch(Steps steps) : Batch(steps.Commands.Count, ZoneWire.Block(steps.Commands).Payload)
{
    public Steps Steps => steps;
}

/// <summary>Commands of one session, with the information that is needed to forward them.</summary>
/// <param name="asked">The replica that the client asked.</param>
internal sealed class Request(Batch block, Actors.ReplicaId asked, byte hops) : Batch(block.Count, block.Payload)
{
    /// <summary>The original batch, by which the gateway identifies the request.</summary>
    public Batch Block => block;

    public Actors.ReplicaId Asked => asked;

    public byte Hops => hops;
}
