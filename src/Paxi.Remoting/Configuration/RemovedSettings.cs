namespace Paxi.Remoting.Configuration;

/// <summary>
/// The settings that no longer exist. In a user's configuration, each is an error that gives its advice. In what a peer
/// sends or a replica has saved, it is ignored, because nobody can edit that.
/// </summary>
internal static class RemovedSettings
{
    private static readonly Setting[] All =
    [
        new("bootstrap", "starting a replica never creates a cluster, and `paxi bootstrap` does"),
        new("reserve-v1", "the paths below /v1/ always belong to the HTTP API") { ValueForPeers = "on" },
    ];

    /// <summary>What a peer of the previous release must inherit to behave like this one.</summary>
    public static IEnumerable<KeyValuePair<string, string>> ForPeers =>
        from setting in All
        where setting.ValueForPeers is not null
        select KeyValuePair.Create(setting.Key, setting.ValueForPeers!);

    /// <param name="key">Relative to <c>paxi</c>.</param>
    public static bool Contains(string key) => Refusal(key) is not null;

    /// <summary>The error message for a removed setting; null for any other key.</summary>
    /// <param name="key">Relative to <c>paxi</c>.</param>
    public static string? Refusal(string key) => Array.Find(All, setting => setting.Key == key) is { } found
        ? $"paxi.{key} no longer exists: {found.Advice}; delete this line"
        : null;

    private sealed record Setting(string Key, string Advice)
    {
        public string? ValueForPeers { get; init; }
    }
}
