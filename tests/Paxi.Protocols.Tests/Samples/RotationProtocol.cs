using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Simple;

namespace Paxi.Protocols.Tests.Samples;

// Terms rotate over the replicas: term t belongs to the member with index t modulo their number. A replica that hears
// no leader asks for votes in its next term. It leads if a majority has no log that is more up to date than its own.
//
//   Candidate        All replicas        Leader            Followers
//     | Elect ----------> |                | Append ----------> |
//     | <----------- Vote |                | <-------- Appended |

public sealed class RotationProtocol() : SimpleProtocol<RotationReplica>("rotation")
{
    public override IReadOnlyList<ReplicaInvariant> Invariants =>
    [
        ReplicaInvariant.Exclusive<RotationReplica>(
            "one leader in a term", replica => replica.IsLeader ? replica.Term : null),
    ];
}

public sealed record DurableState(long Term);

[MessageTag(42)]
public sealed record Elect(long Term, long LastSlot, long LastTerm) : Message;

[MessageTag(43)]
public sealed record Vote(long Term) : Message;

[MessageTag(40)]
public sealed record Append(long Term, long Previous, long? PreviousTerm, LogEntry? Entry, long Committed) : Message;

[MessageTag(41)]
public sealed record Appended(long Term, long Slot) : Message;
