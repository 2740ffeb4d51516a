namespace Paxi.Bench.Measurement;

/// <summary>How an operation ended, as the client saw it.</summary>
internal enum LoadOutcome : byte
{
    /// <summary>The operation succeeded, and its latency is recorded.</summary>
    Done,

    /// <summary>The operation certainly had no effect. It counts as an error, without a latency.</summary>
    Failed,

    /// <summary>The outcome is unknown, as after a timeout. It is counted separately, without a latency.</summary>
    Unknown,
}

/// <summary>What a driver reports for one operation.</summary>
/// <param name="Value">The value read, or the value that a write replaced; null if absent or not reported.</param>
/// <param name="Error">Why the operation did not succeed, in one line.</param>
/// <param name="Parts">The result of each part of a transaction; null for other operations.</param>
internal readonly record struct LoadResult(LoadOutcome Outcome, ReadOnlyMemory<byte>? Value, string? Error, ReadOnlyMemory<byte>?[]? Parts = null)
{
    public static LoadResult DoneTransaction(ReadOnlyMemory<byte>?[] parts) => new(LoadOutcome.Done, null, null, parts);

    public static LoadResult Done(ReadOnlyMemory<byte>? value = null) => new(LoadOutcome.Done, value, null);

    public static LoadResult Failed(string error) => new(LoadOutcome.Failed, null, error);

    public static LoadResult Unknown(string error) => new(LoadOutcome.Unknown, null, error);
}
