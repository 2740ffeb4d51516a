using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Each event of a watch belongs to a different write that was sent and not refused, and the revisions ascend. The
/// values of puts must be unique. A null value is a delete.
/// </summary>
internal sealed class WatchEventCheck(bool hasTotalOrder) : Check
{
    public const string Current = "watchers are current";

    /// <summary>How many more events may report each write.</summary>
    private readonly Dictionary<(string Key, string? Value), int> _allowed = [];
    private readonly List<(string Key, string? Value)> _required = [];
    private readonly Dictionary<string, KeyChange> _latest = [];
    private long _revision;

    public override string Name => "watch events happened";

    public override string Source => "docs/guides/coordination.md, Watches";

    public void Sent(string key, string? value) =>
        _allowed[(key, value)] = _allowed.GetValueOrDefault((key, value)) + 1;

    public void Refused(string key, string? value) => Consume(key, value);

    /// <summary>With a total order, every put must be reported. A delete of an absent key has no event.</summary>
    public void Acknowledged(string key, string? value)
    {
        if (hasTotalOrder && value is not null)
        {
            _required.Add((key, value));
        }
    }

    public void Received(KeyChange change)
    {
        Consume(change.Key, change.Entry?.Text);
        var previous = hasTotalOrder ? _revision : _latest.GetValueOrDefault(change.Key)?.Revision;
        if (change.Revision <= previous)
        {
            Violate($"{change.Key} was reported at revision {change.Revision} after revision {previous}");
        }

        (_latest[change.Key], _revision) = (change, change.Revision);
    }

    /// <summary>Describes a stored value or a required event that was not reported, or returns null.</summary>
    public string? FindLag(IEnumerable<(string Key, string? Value)> stored) => stored
        .Where(entry => _latest.GetValueOrDefault(entry.Key)?.Entry?.Text != entry.Value)
        .Concat(_required.Where(write => _allowed[write] > 0))
        .Select(write => $"the watcher lacks {Describe(write.Key, write.Value)}")
        .FirstOrDefault();

    private static string Describe(string key, string? value) =>
        value is null ? $"a delete of {key}" : $"{key} = {value}";

    private void Consume(string key, string? value)
    {
        if ((_allowed[(key, value)] = _allowed.GetValueOrDefault((key, value)) - 1) < 0)
        {
            Violate($"{Describe(key, value)} was reported more often than it can have happened");
        }
    }
}
