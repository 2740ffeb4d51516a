using System.Collections.Immutable;
using Akka.Actor;

namespace Paxi.Actors.Telemetry;

/// <summary>
/// To a replica's links, from its own process; answered with a <see cref="TrafficReport"/>. The replica counts and times what it
/// answers to clients from the first of these on, until none has come for ten seconds.
/// </summary>
public sealed record TrafficQuery : INoSerializationVerificationNeeded
{
    /// <summary>The only one.</summary>
    public static readonly TrafficQuery Instance = new();
}

/// <summary>What passes through a replica.</summary>
/// <param name="Links">One for each peer, in the order of their ids.</param>
/// <param name="Clients">Null while its roles are down.</param>
public sealed record TrafficReport(ImmutableArray<LinkTraffic> Links, ClientTraffic? Clients) : INoSerializationVerificationNeeded;

/// <summary>The way from a replica to one peer.</summary>
/// <param name="Peer">Where it leads.</param>
/// <param name="Sent">Messages that roles gave it since the process began.</param>
/// <param name="Dropped">Those of them that a fault took, or that were too much for the peer.</param>
/// <param name="Delay">Of a fault in force; else zero.</param>
/// <param name="Loss">The share that faults in force take, 0 to 1.</param>
public sealed record LinkTraffic(ReplicaId Peer, long Sent, long Dropped, TimeSpan Delay, double Loss);

/// <summary>What a replica has answered to the clients that asked it, whoever decided.</summary>
/// <param name="Since">When the counts began, by the monotonic clock of the replica's scheduler.</param>
/// <param name="Answered">Commands.</param>
/// <param name="Refused">Requests, of one command or many.</param>
/// <param name="Timed">How many of the commands were timed: at most one in 10 ms.</param>
/// <param name="Latencies">Of the last 128 of those, from arrival to answer; the oldest first.</param>
public sealed record ClientTraffic(TimeSpan Since, long Answered, long Refused, long Timed, ImmutableArray<TimeSpan> Latencies)
{
    /// <summary>The commands among <see cref="Answered"/> that got an error. They are not timed.</summary>
    internal long Failed { get; init; }
}

/// <summary>
/// To a replica's links, from its own process: a message that is no role's is lost or delayed as an envelope for that peer would
/// be, and else sent without a sender. One that would wait for more than ten seconds is lost.
/// </summary>
/// <param name="Peer">Whose link it takes.</param>
/// <param name="Recipient">An actor of that peer.</param>
/// <param name="Message">Small, and fit for Akka.Remote.</param>
public sealed record LinkProbe(ReplicaId Peer, IActorRef Recipient, object Message) : INoSerializationVerificationNeeded;
