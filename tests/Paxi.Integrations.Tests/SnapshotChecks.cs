using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>Checks that the changes of each snapshot lead to its entries, and that only a reset goes back.</summary>
internal sealed class SnapshotChecks
{
    private readonly SortedDictionary<string, StoreEntry> _entries = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _revisions = [];

    public static List<(string Key, long Revision, string Text)> Contents(IEnumerable<StoreEntry> entries) =>
        [.. entries.Select(static entry => (entry.Key, entry.ModRevision, entry.Text))];

    public void Add(MirrorSnapshot snapshot)
    {
        foreach (var change in snapshot.Changes)
        {
            var previous = _entries.GetValueOrDefault(change.Key);
            Assert.Equal(previous?.ModRevision, change.Previous?.ModRevision);
            Assert.Equal(previous?.Text, change.Previous?.Text);
            Assert.True(
                snapshot.State == MirrorState.Reset || change.Revision > _revisions.GetValueOrDefault(change.Key),
                $"{change.Key} went back to revision {change.Revision}");
            _revisions[change.Key] = change.Revision;
            _entries.Remove(change.Key);
            if (change.Entry is { } entry)
            {
                _entries[change.Key] = entry;
            }
        }

        Assert.Equal(Contents(_entries.Values), Contents(snapshot.Entries.Values));
    }
}
