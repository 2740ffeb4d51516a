using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Keeps a copy of a range: scans it, follows its changes from a cursor, and starts again when its revision was
/// compacted. It detects a missing, repeated or reordered change without the model.
/// </summary>
internal sealed class Watcher(StoreContext context, SimulatedClient client, SeededRandom random, long number)
    : StoreClient(context, client, random, number)
{
    private const int MaxPolls = 30;

    private readonly SortedDictionary<string, StoreEntry> _copy = new(StringComparer.Ordinal);

    protected override IEnumerable<Command> Round()
    {
        var range = WideRange();
        yield return new Scan(range) { Mode = Mode() };
        if (Result is not ScanResult { HasMore: false } first)
        {
            yield break;
        }

        _copy.Clear();
        foreach (var entry in first.Entries)
        {
            _copy[entry.Key] = entry;
        }

        // The second range lies in the first, and must not duplicate a change.
        KeyRange[] ranges = first.Entries.Count > 0 && Happens(30)
            ? [range, KeyRange.Of(Pick(first.Entries).Key)]
            : [range];
        var poll = new ReadChanges(ranges, first.Revision + 1) { WantsPrevious = Happens(50) };
        var isHeld = Happens(60);
        for (var polls = Random.Next(MaxPolls); polls >= 0; polls--)
        {
            if (Happens(5))
            {
                Wait(Context.Mix.TimeToLive);
            }

            yield return isHeld ? WatchHold.Of(poll, channel: 1) : poll with { Mode = Mode() };
            if (Reply.Store is StoreRefusal { Fault: StoreFault.Compacted })
            {
                Count("watches that fell behind");
                yield break;
            }

            if (Result is ChangesResult page)
            {
                Context.Cluster.Coverage["changes pushed"] += isHeld ? page.Changes.Count : 0;
                Follow(poll, page);
                poll = poll with { FromRevision = page.NextRevision, FromIndex = page.NextIndex };
            }
        }

        yield return new Scan(range) { Revision = poll.FromRevision - 1, Mode = LinearizableMode() };
        if (poll.FromIndex == 0 && Result is ScanResult { HasMore: false } last)
        {
            Compare(last, poll.FromRevision - 1);
        }
    }

    private void Follow(ReadChanges poll, ChangesResult page)
    {
        var min = poll.FromRevision;
        foreach (var change in page.Changes)
        {
            var before = _copy.GetValueOrDefault(change.Key);
            var follows = change.Entry is { } entry ? entry.Version == (before?.Version ?? 0) + 1 : before is not null;

            // The first revision may be the compacted one. StoreCheck verifies that against the model.
            var isCompacted = change.Previous is null && change.Revision == page.Changes[0].Revision;
            if (change.Revision < min || !follows
                || (poll.WantsPrevious && !isCompacted && StoreText.Of(change.Previous) != StoreText.Of(before)))
            {
                Violate($"is at revision {min} with {StoreText.Of(before)}, and receives {StoreText.Of(change)}");
            }

            min = change.Revision;
            Count("changes watched");
            if (change.Entry is null)
            {
                _copy.Remove(change.Key);
            }
            else
            {
                _copy[change.Key] = change.Entry;
            }
        }
    }

    private void Compare(ScanResult scan, long revision)
    {
        var (held, found) =
            (_copy.Values.Select(StoreText.Of).ToHashSet(), scan.Entries.Select(StoreText.Of).ToHashSet());
        if (!held.SetEquals(found))
        {
            Violate($"is up to date at revision {revision} and has [{string.Join(", ", held.Except(found))}] "
                + $"where a scan at it has [{string.Join(", ", found.Except(held))}]");
        }
    }

    private void Violate(string message) =>
        Context.Cluster.Checks.Report(StoreCheck.Watches, StoreCheck.Manual, $"client {Number}'s watch {message}");
}
