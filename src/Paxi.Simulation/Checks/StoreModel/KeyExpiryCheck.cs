namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks, where each key has its own log, that a leased key lasts its time to live, counted in true time from when its
/// last successful write or renewal was sent. Only its holder writes such a key.
/// </summary>
internal sealed class KeyExpiryCheck : Check
{
    public const string Title = "no key expires early";

    private readonly Dictionary<string, TimeSpan> _promised = [];

    public override string Name => Title;

    public override string Source => "docs/concepts/per-object-store.md, Keys with a time to live";

    /// <summary>Every key that was sent with a lease.</summary>
    public List<string> Keys { get; } = [];

    /// <summary>Records that a write or renewal succeeded, so the key must exist until that time.</summary>
    public void Promise(string key, TimeSpan until) => _promised[key] = until;

    /// <summary>Checks a reply that found the key absent. Its command must follow the last promise.</summary>
    public void Gone(string key, TimeSpan now)
    {
        if (_promised.Remove(key, out var until) && now < until)
        {
            Violate($"{key} is gone {(until - now).TotalMilliseconds:0} ms before its time to live has passed");
        }
    }
}
