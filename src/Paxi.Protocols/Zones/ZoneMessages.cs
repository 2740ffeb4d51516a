using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Zones;

// What vpaxos and wankeeper stand on: objects that go from one group of Multi-Paxos to another.
//
// Each replica is in two groups: that of its zone, and the wide one of all replicas. A group's state has a row for
// each object that it knows, and serves the objects whose rows say so. A row changes only by a step, which is a command
// in the group's log; so a new leader knows what the old one did, and a command is either before a step or after it.
//
// No replica remembers a move in any other way. It looks at an object's two rows, and the protocol's rules say which
// step is due; it sends that one until the rows change. A step names the ballot that it expects, so a copy, a late one,
// or one from a replica that lags does nothing.
//
//   Gateway     Owners                        Group (leader, acceptor, learner)
//     | Propose -> | served here: ---------------> | executes; what it does not serve any more comes back
//     | <- PassOn  | served elsewhere              |
//     |            | on its way: waits             |
//     |            | Steps ----------------------> | changes rows          (also to the leader of another group)
//     |            | <---------------- RowsChanged |

/// <summary>A command that changes an object's row in a group.</summary>
/// <param name="Verb">One of the protocol's.</param>
/// <param name="Ballot">The object's ballot that it is about.</param>
internal sealed record Step(string Verb, ObjectKey Object, long Ballot) : IFormattable
{
    /// <summary>
    /// Gives an idle group a slot in which results can expire. No rules know this verb, so it changes no row, in any
    /// release.
    /// </summary>
    public static readonly Step Expire = new("expire", default, 0);

    /// <summary>Where the object is to go.</summary>
    public int Zone { get; init; }

    /// <summary>The ballot that <see cref="Ballot"/> is to follow.</summary>
    public long Before { get; init; }

    /// <summary>The <see cref="Row.Version"/> of <see cref="State"/>.</summary>
    public long Version { get; init; }

    /// <summary>The object with its sessions; empty for one that was never written.</summary>
    public byte[] State { get; init; } = [];

    public int SizeHint => 48 + Object.Length + State.Length;

    /// <summary>As transcripts show it.</summary>
    public string ToString(string? format, IFormatProvider? formatProvider) => string.Create(formatProvider,
        $"{Verb} {Object} {Ballot}{(Zone > 0 ? $" to zone {Zone}" : "")}{(State.Length > 0 ? " with its state" : "")}");
}

/// <summary>To the leader of a group: put these into your log. Not answered; the wide log shows what came of it.</summary>
/// <param name="Group">A zone, or <see cref="ZoneRules.Wide"/>.</param>
/// <param name="Hops">How often they were sent to a replica.</param>
internal sealed record Steps(int Group, byte Hops, IReadOnlyList<Step> Commands) : IWireMessage
{
    public int SizeHint => 8 + Commands.Sum(static step => step.SizeHint);
}

// Between the roles of one replica.

/// <summary>Learner → owners: what a slot has changed.</summary>
internal sealed record RowsChanged(int Group, IReadOnlyList<(ObjectKey Object, Row Row)> Rows)
    : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: all rows, of a snapshot. The receiver keeps the table.</summary>
internal sealed record RowsRestored(int Group, Dictionary<ObjectKey, Row> Rows) : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: the group has not answered these commands.</summary>
internal sealed record NotServed(Batch Batch) : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: the object stays where it is.</summary>
internal sealed record TooLarge(ObjectKey Object, int Bytes) : INoSerializationVerificationNeeded;

/// <summary>Learner → owners: the answer to <see cref="CopyQuery"/>.</summary>
/// <param name="Filled">With the present states of their objects.</param>
/// <param name="Left">Objects that did not fit.</param>
internal sealed record Copied(IReadOnlyList<Errand> Filled, IReadOnlyList<ObjectKey> Left) : INoSerializationVerificationNeeded;

/// <summary>A read of the protocol's own: asks for the states of objects that the group goes on serving.</summary>
internal sealed class CopyQuery(IReadOnlyList<Errand> errands) : Batch(0, default)
{
    public IReadOnlyList<Errand> Errands => errands;
}

/// <summary>A read of the protocol's own: answered with <see cref="ExpiryDue"/> if results wait to expire.</summary>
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

/// <summary>Steps as a group takes them, and gives them back when another replica leads it.</summary>
internal sealed class StepBatch(Steps steps) : Batch(steps.Commands.Count, ZoneWire.Block(steps.Commands).Payload)
{
    public Steps Steps => steps;
}

/// <summary>Commands of one session, with what it takes to pass them on.</summary>
/// <param name="asked">The replica that the client asked.</param>
internal sealed class Request(Batch block, Actors.ReplicaId asked, byte hops) : Batch(block.Count, block.Payload)
{
    /// <summary>As the gateway knows it.</summary>
    public Batch Block => block;

    public Actors.ReplicaId Asked => asked;

    public byte Hops => hops;
}
