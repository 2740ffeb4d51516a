using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.StoreRuns;

/// <summary>
/// Keeps a copy of a range: scans it, follows its changes from a cursor, and begins anew when it is told that it fell
/// behind the history. By itself, without the model, it sees a change that is missing, repeated or out of order.
/// </summary>
internal sealed class Watcher(StoreScene scene, SimulatedClient client, SeededRandom random, long number)
    : StoreClient(scene, client, random, number)
{
    private const int MostPolls = 30;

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

        // The second range lies in the first, and must not double a change.
        KeyRange[] ranges = first.Entries.Count > 0 && Chance(30)
            ? [range, KeyRange.Of(Pick(first.Entries).Key)]
            : [range];
        var poll = new ReadChanges(ranges, first.Revision + 1) { WantsPrevious = Chance(50) };
        var isHeld = Chance(60);
        for (var polls = Random.Next(MostPolls); polls >= 0; polls--)
        {
            if (Chance(5))
            {
                Wait(Scene.Mix.TimeToLive);
            }

            yield return isHeld ? WatchHold.Of(poll, channel: 1) : poll with { Mode = Mode() };
            if (Reply.Store is StoreRefusal { Fault: StoreFault.Compacted })
            {
                Count("watches that fell behind");
                yield break;
            }

            if (Result is ChangesResult page)
            {
                Scene.Cluster.Coverage["changes pushed"] += isHeld ? page.Changes.Count : 0;
                Follow(poll, page);
                poll = poll with { FromRevision = page.NextRevision, FromIndex = page.NextIndex };
            }
        }

        yield return new Scan(range) { Revision = poll.FromRevision - 1, Mode = FreshMode() };
        if (poll.FromIndex == 0 && Result is ScanResult { HasMore: false } last)
        {
            Compare(last, poll.FromRevision - 1);
        }
    }

    private void Follow(ReadChanges poll, ChangesResult page)
    {
        var least = poll.FromRevision;
        foreach (var change in page.Changes)
        {
            var before = _copy.GetValueOrDefault(change.Key);
            var follows = change.Entry is { } entry ? entry.Version == (before?.Version ?? 0) + 1 : before is not null;
            if (change.Revision < least || !follows
                || (poll.WantsPrevious && StoreText.Of(change.Previous) != StoreText.Of(before)))
            {
                Violate($"is at revision {least} with {StoreText.Of(before)}, and is told {StoreText.Of(change)}");
            }

            least = change.Revision;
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
            Violate($"was told everything up to revision {revision} and has [{string.Join(", ", held.Except(found))}] "
                + $"where a scan at it has [{string.Join(", ", found.Except(held))}]");
        }
    }

    private void Violate(string message) =>
        Scene.Cluster.Checks.Report(StoreCheck.Watches, StoreCheck.Manual, $"client {Number}'s watch {message}");
}
