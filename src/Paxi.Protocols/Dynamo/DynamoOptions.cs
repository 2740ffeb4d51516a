using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Dynamo;

/// <summary>The settings of Dynamo, from <c>paxi.protocol.dynamo</c>. The defaults describe each key.</summary>
internal sealed record DynamoOptions : ProtocolOptions
{
    private const string Defaults = """
        # Owners of each key; all voters where there are fewer.
        n = 3
        # Replicas that must answer a read.
        r = 2
        # Replicas that must have a write on disk.
        w = 2
        # Points of the ring at which each voter stands.
        virtual-nodes = 64
        # A replica that owes an answer for so long gets a stand-in. Longer than a round trip.
        suspect-after = 400ms
        # So often hints are handed off, and the Merkle trees are compared with those of the next other owner.
        repair-interval = 1s
        # A replica that holds so much for others stands in for nobody.
        max-hint-bytes = 256m
        """;

    public static readonly ProtocolSettings Settings = new("dynamo", Defaults)
    {
        Agreed = ["n", "virtual-nodes"],
        Sampled =
        [
            new("n", ["2", "3", "3", "4"]), new("r", ["1", "2", "2"]), new("w", ["1", "2", "2", "2"]),
            new("virtual-nodes", ["1", "8", "64"]), new("suspect-after", ["150ms", "400ms"]),
            new("repair-interval", ["200ms", "1s"]),
        ],
    };

    private static readonly Config s_defaults = ConfigurationFactory.ParseString($"protocol.dynamo {{\n{Defaults}\n}}");

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public DynamoOptions(Config paxi)
        : base(paxi)
    {
        T Read<T>(string key, Func<Config, string, T> read) =>
            read(paxi.HasPath(Settings.PathOf(key)) ? paxi : s_defaults, Settings.PathOf(key));

        N = Read("n", static (from, key) => Whole(from, key, 1, 7));
        R = Read("r", (from, key) => Whole(from, key, 1, N));
        W = Read("w", (from, key) => Whole(from, key, 1, N));
        SuspectAfter = Read("suspect-after", static (from, key) => Span(from, key, 20, 4_000));
        RepairInterval = Read("repair-interval", static (from, key) => Span(from, key, 10, 3_600_000));
        MaxHintBytes = Read("max-hint-bytes", static (from, key) => Size(from, key, 0, 1L << 36));
        var virtualNodes = Read("virtual-nodes", static (from, key) => Whole(from, key, 1, 1_024));
        RingOf = voters => new Ring(voters, virtualNodes);
    }

    /// <summary>The timeout of a request, or of a step of anti-entropy or hinted handoff.</summary>
    public static TimeSpan RequestTimeout => TimeSpan.FromSeconds(5);

    public int N { get; }

    public int R { get; }

    public int W { get; }

    public TimeSpan SuspectAfter { get; }

    public TimeSpan RepairInterval { get; }

    public long MaxHintBytes { get; }

    public Func<ImmutableArray<ReplicaId>, Ring> RingOf { get; init; }
}
