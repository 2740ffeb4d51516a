using System.CommandLine;

namespace Paxi.Node.Cli;

/// <summary>The weakest copy that the user of <c>backup</c> or <c>export</c> accepts.</summary>
internal enum BackupConsistency
{
    Instant,
    Transactions,
    PerKey,
}

internal static class ConsistencyOption
{
    private const string Transactions = "transactions";
    private const string PerKey = "per-key";

    public static Option<string?> Create() => Inputs.Choice(
        "--consistency", "C",
        "instant (default): save all keys at one instant, or fail; transactions: accept whole transactions if no "
        + "instant is found; per-key: accept that each key is from another instant",
        "instant", Transactions, PerKey);

    public static BackupConsistency Read(string? word) => word switch
    {
        Transactions => BackupConsistency.Transactions,
        PerKey => BackupConsistency.PerKey,
        _ => BackupConsistency.Instant,
    };
}
