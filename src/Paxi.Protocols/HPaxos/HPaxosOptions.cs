using Akka.Configuration;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.HPaxos;

/// <summary>The settings of HPaxos, which is Fast Paxos. HPaxosMessages.cs describes the protocol.</summary>
/// <param name="Classic">The batching and timeout settings that it shares with Multi-Paxos.</param>
/// <param name="Log">The settings of the log and its snapshots.</param>
/// <param name="FastQuorum">The number of equal votes that decide a slot in a fast round.</param>
/// <param name="ReopenAfter">The time without contention after which a fast round opens.</param>
internal sealed record HPaxosOptions(PaxosOptions Classic, LogOptions Log, int FastQuorum, TimeSpan ReopenAfter)
{
    /// <summary>The section <c>paxi.protocol.hpaxos</c>.</summary>
    public static readonly ProtocolSettings Own = new("hpaxos", """
        # Whose votes decide in one round trip. smallest: 3 of 3, 4 of 5, 6 of 7. all: every replica's, as in Paxi.
        fast-quorum = smallest
        # After a collision the coordinator orders all requests, until none of different replicas have met for this
        # time. Up to 1 minute.
        reopen-after = 500ms
        """)
    {
        Agreed = ["fast-quorum"],
        MayBeNothing = ["reopen-after"],
        Sampled =
        [
            new("fast-quorum", ["smallest", "smallest", "smallest", "all"]),
            new("reopen-after", ["0ms", "0ms", "5ms", "500ms"]),
        ],
    };

    private static readonly Config NoLeases = ConfigurationFactory.ParseString("lease.duration = 0ms");

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public static HPaxosOptions Create(ReplicaContext context)
    {
        var (paxi, own) = (context.Settings, Own.In(context.Settings));
        var fastQuorum = own.GetString("fast-quorum") switch
        {
            "smallest" => SmallestFastQuorum(context.Members.Length),
            "all" => context.Members.Length,
            var other => throw new ArgumentException(
                $"paxi.{Own.PathOf("fast-quorum")} = {other}; it must be smallest or all"),
        };
        var reopenAfter = own.GetTimeSpan("reopen-after", allowInfinite: false);
        return reopenAfter <= TimeSpan.FromMinutes(1)
            ? new HPaxosOptions(ReadClassic(paxi), LogOptions.Create(paxi, HPaxosProtocol.Log), fastQuorum, reopenAfter)
            : throw new ArgumentException(
                $"paxi.{Own.PathOf("reopen-after")} = {own.GetString("reopen-after")}; it must be from 0 to 60 s");
    }

    /// <summary>
    /// Disables leases, because fast rounds bypass the coordinator. Reads ask all replicas, so that none waits for a
    /// dead one.
    /// </summary>
    public static PaxosOptions ReadClassic(Config paxi) =>
        PaxosOptions.Create(NoLeases.WithFallback(paxi)) with { ReadsAskAll = true };

    /// <summary>The smallest size at which any two fast quorums and any majority share a member.</summary>
    public static int SmallestFastQuorum(int members) => members - (members / 4);
}
