using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.StoreRuns;

/// <summary>
/// Where each key has its own log: a watcher hears the revisions of a key in ascending order and once, and is told
/// exactly when some are left out.
/// </summary>
internal sealed class KeyWatchCheck : Check
{
    public const string Title = "watches of a key";
    public const string Manual = "docs/per-object-store.md, Watches";

    private readonly Dictionary<(int Watcher, string Key), long> _last = [];

    /// <summary>Keys whose last change was a delete, and whether the watch has reported a gap since.</summary>
    private readonly Dictionary<(int Watcher, string Key), bool> _deleted = [];

    public override string Name => Title;

    public override string Source => Manual;

    /// <summary>The last revision of the key that the watcher has heard of; 0 for none.</summary>
    public long LastOf(int watcher, string key) => _last.GetValueOrDefault((watcher, key));

    /// <summary>Whether the key may have been created and deleted again without the watcher hearing of it.</summary>
    public bool MayHaveMissed(int watcher, string key) => _deleted.GetValueOrDefault((watcher, key));

    public void HeardGap(int watcher)
    {
        foreach (var known in _deleted.Keys.Where(known => known.Watcher == watcher).ToArray())
        {
            _deleted[known] = true;
        }
    }

    public void Heard(int watcher, KeyChange change)
    {
        var last = LastOf(watcher, change.Key);
        if (last > 0 && change.Revision <= last)
        {
            Violate($"watcher {watcher} hears revision {change.Revision} of {change.Key} after revision {last}");
        }
        else if (last > 0 && change.HasGap != change.Revision > last + 1)
        {
            Violate($"watcher {watcher} hears revision {change.Revision} of {change.Key} after revision {last}, "
                + $"and is told of {(change.HasGap ? "a" : "no")} gap");
        }

        _last[(watcher, change.Key)] = change.Revision;
        _deleted.Remove((watcher, change.Key));
        if (change.Entry is null)
        {
            _deleted[(watcher, change.Key)] = false;
        }
    }
}
