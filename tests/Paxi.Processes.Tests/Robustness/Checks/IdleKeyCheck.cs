using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A watch reports no other state of a key that has not changed since before the watch began.</summary>
internal sealed class IdleKeyCheck : Check
{
    public const string Title = "watches do not go back before their start";

    private readonly Dictionary<string, string?> _values = [];

    public override string Name => Title;

    public override string Source => "docs/concepts/per-object-store.md, Watches";

    /// <param name="value">Null if the key was deleted.</param>
    public void Is(string key, string? value) => _values[key] = value;

    /// <returns>Whether the event concerns an idle key.</returns>
    public bool TryCheck(KeyChange change)
    {
        var isIdle = _values.TryGetValue(change.Key, out var value);
        if (isIdle && change.Entry?.Text != value)
        {
            Violate($"a {(change.Entry is null ? "delete" : "put")} of the unchanged key {change.Key} was reported");
        }

        return isIdle;
    }
}
