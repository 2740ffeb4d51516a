namespace Paxi.Actors.Configuration;

/// <summary>
/// The settings that no longer exist. A file may keep one with the value that describes this release, because replicas
/// of the previous release share that file during an upgrade, and are unsafe without the line. Any other value is an
/// error. In what a peer sends or a replica has saved, they are ignored, because nobody can edit that.
/// </summary>
internal static class RemovedSettings
{
    private static readonly Setting[] All =
    [
        new("bootstrap", IsOn: false, "starting a replica never creates a cluster, and `paxi bootstrap` does"),
        new("reserve-v1", IsOn: true, "the paths below /v1/ always belong to the HTTP API"),
    ];

    /// <summary>What a peer of the previous release must inherit to behave like this one.</summary>
    public static IEnumerable<KeyValuePair<string, string>> ForPeers => [new("reserve-v1", "on")];

    /// <param name="key">Relative to <c>paxi</c>.</param>
    public static bool Contains(string key) => Array.Exists(All, setting => setting.Key == key);

    /// <summary>The error message for a removed setting with this value; null if the value does no harm.</summary>
    /// <param name="key">One for which <see cref="Contains"/> is true.</param>
    public static string? Refusal(string key, string? value)
    {
        var setting = All.Single(setting => setting.Key == key);
        var isHarmless = setting.IsOn ? value is "on" or "true" or "yes" : value is "off" or "false" or "no";
        return isHarmless ? null : $"paxi.{key} no longer exists: {setting.Advice}; delete this line";
    }

    private sealed record Setting(string Key, bool IsOn, string Advice);
}
