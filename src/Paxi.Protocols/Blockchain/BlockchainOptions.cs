using Akka.Configuration;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Blockchain;

/// <summary>The settings that all protocols have, and the section <c>paxi.protocol.blockchain</c>.</summary>
internal sealed record BlockchainOptions : ProtocolOptions
{
    /// <summary>The most bits that a miner adds to its difficulty while confirmed blocks wait for votes.</summary>
    public const int MaxExtraBits = 4;

    private const string Defaults = """
        # A block is deep when it and those on top of it are so many. 1 to 100.
        confirmations = 6
        # majority: a deep block is final when a majority has voted for it twice, and then it stays.
        # depth: a deep block is final at once, and a partition can undo what was answered.
        finality = majority
        # The mean time between two blocks while all replicas mine. 1 ms to 10 minutes.
        block-interval = 20ms
        # The hash of a block begins with at least so many zero bits. 1 to 12.
        difficulty = 8
        """;

    public static readonly ProtocolSettings Own = new("blockchain", Defaults)
    {
        Agreed = ["confirmations", "block-interval"],
        Durable = ["finality", "difficulty"],
        Sampled =
        [
            new("confirmations", ["1", "2", "3", "6", "6"]),
            new("block-interval", ["10ms", "20ms", "20ms", "30ms"]),
            new("difficulty", ["1", "3"]),
        ],
    };

    private static readonly Config s_defaults = ConfigurationFactory.ParseString($"protocol.blockchain {{\n{Defaults}\n}}");

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public BlockchainOptions(Config paxi)
        : base(paxi)
    {
        Config With(string key) => paxi.HasPath(Own.PathOf(key)) ? paxi : s_defaults;
        Confirmations = Whole(With("confirmations"), Own.PathOf("confirmations"), 1, 100);
        HasVotes = Word(With("finality"), Own.PathOf("finality"), "majority", "depth") == "majority";
        BlockInterval = Span(With("block-interval"), Own.PathOf("block-interval"), 1, 600_000);
        Difficulty = Whole(With("difficulty"), Own.PathOf("difficulty"), 1, Block.MaxBits - MaxExtraBits);
        Log = LogOptions.Create(paxi, BlockchainProtocol.Log) with { MayFork = !HasVotes };
    }

    public int Confirmations { get; }

    /// <summary>Whether <c>finality = majority</c>.</summary>
    public bool HasVotes { get; }

    public TimeSpan BlockInterval { get; }

    public int Difficulty { get; }

    public LogOptions Log { get; }
}
