namespace Paxi.Node.Live;

/// <summary>A row of the key browser, which <c>web/live/browser.tsx</c> reads. Null means absent or unknown.</summary>
/// <param name="Key">Escaped for display, like all texts here.</param>
/// <param name="Value">The beginning of the value. For a lock, that of its holder.</param>
/// <param name="Zone">The zone of the key's owner.</param>
/// <param name="Rule">The placement rule.</param>
internal sealed record KeyRow(
    string Key, string Value, string? Owner, int? Zone, string? Rule, KeyRow.Expiry? Ttl, KeyRow.LockState? Lock)
{
    /// <summary>Whether it is this replica's own copy, read without a quorum.</summary>
    public bool IsStale { get; init; }

    /// <summary>In seconds. Only protocols with a total order know the remaining time.</summary>
    internal sealed record Expiry(double? Granted, double? Remaining = null);

    /// <param name="State"><c>held</c>, <c>waiting</c>, <c>released</c> or <c>unknown</c>.</param>
    /// <param name="Holder">The value of the client that wrote the key, or else its ID.</param>
    internal sealed record LockState(string State, string Holder);
}
