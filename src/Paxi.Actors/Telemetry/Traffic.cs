using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Links;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Telemetry;

/// <summary>
/// Requests a <see cref="TrafficReport"/> from the links of a replica in this process. The replica starts counting and
/// timing its replies to clients at the first query, and stops ten seconds after the last.
/// </summary>
internal sealed record TrafficQuery : INoSerializationVerificationNeeded
{
    /// <summary>The singleton instance.</summary>
    public static readonly TrafficQuery Instance = new();
}

/// <summary>A replica's traffic with its peers and clients.</summary>
/// <param name="Links">One entry for each peer, sorted by ID.</param>
/// <param name="Clients">The client traffic; null while the replica's roles are not running.</param>
internal sealed record TrafficReport(ImmutableArray<LinkTraffic> Links, ClientTraffic? Clients)
    : INoSerializationVerificationNeeded
{
    /// <summary>It is not part of the status, which users may read who may not read keys.</summary>
    public ObjectMove? LastMove { get; init; }
}

/// <summary>The traffic on the link from a replica to one peer.</summary>
/// <param name="Peer">The receiving replica.</param>
/// <param name="Sent">The number of messages that the roles have sent since the process started.</param>
/// <param name="Dropped">How many of them were dropped by an injected fault or a full queue.</param>
/// <param name="Delay">The delay that injected faults currently add; zero without any.</param>
/// <param name="Loss">The fraction of messages that injected faults currently drop, from 0 to 1.</param>
internal sealed record LinkTraffic(ReplicaId Peer, long Sent, long Dropped, TimeSpan Delay, double Loss);

/// <summary>Statistics of a replica's replies to its own clients, including those to forwarded commands.</summary>
/// <param name="Since">When the counts began, by the monotonic clock of the replica's scheduler.</param>
/// <param name="Answered">The number of answered commands.</param>
/// <param name="Refused">The number of refused requests, each of which has one or more commands.</param>
/// <param name="Timed">How many of the commands were timed: at most one in 10 ms.</param>
/// <param name="Latencies">The times from arrival to reply of the last 128 timed commands, oldest first.</param>
internal sealed record ClientTraffic(TimeSpan Since, long Answered, long Refused, long Timed, ImmutableArray<TimeSpan> Latencies)
{
    /// <summary>The commands among <see cref="Answered"/> that got an error. They are not timed.</summary>
    internal long Failed { get; init; }
}

/// <summary>
/// Asks the links of a replica in this process to send an arbitrary message, subject to the loss and delay that are
/// injected for a peer. The message has no sender, and is dropped if its delay would exceed ten seconds.
/// </summary>
/// <param name="Peer">The peer whose link faults apply.</param>
/// <param name="Recipient">An actor of that peer.</param>
/// <param name="Message">A small message that Akka.Remote can serialize.</param>
internal sealed record LinkProbe(ReplicaId Peer, IActorRef Recipient, object Message)
    : IFaultMessage, INoSerializationVerificationNeeded;
