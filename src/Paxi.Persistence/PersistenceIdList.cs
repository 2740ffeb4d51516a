using System.Runtime.CompilerServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using static Paxi.Persistence.StoredFormat;

namespace Paxi.Persistence;

/// <summary>Finds the persistence IDs below a prefix.</summary>
/// <remarks>
/// One key of each <see cref="EventLog"/> is its marker: <c>highest</c>, or <c>id</c> if the keys have only a hash of
/// the ID. Every stored entity has a marker, so there is no separate list. The create revision of a marker shows
/// whether a query has reported it, so the query does not have to remember the IDs.
/// </remarks>
/// <param name="restoreMarker">The key of the <see cref="RestoreMarker"/>; null to ignore it.</param>
internal sealed class PersistenceIdList(IPaxiClient client, string root, string? restoreMarker = null)
{
    /// <summary>Reading the keys of several entities is cheaper than a round trip to skip each.</summary>
    private const int KeysPerPage = 1024;

    public async IAsyncEnumerable<string> ReadAsync(
        bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var key in MarkersAsync(isLive, cancellation).ConfigureAwait(false))
        {
            if (NameIn(key) is { } name && !SafeName.IsHash(name))
            {
                yield return Unescape(name);
            }
            else if (await client.GetEntryAsync(key, cancellation).ConfigureAwait(false) is { } entry)
            {
                yield return Unescape(entry.Text);
            }
        }
    }

    /// <returns>False if the history was compacted, so that the keys must be scanned again.</returns>
    private static async Task<bool> TryMoveAsync(IAsyncEnumerator<WatchBatch> watch)
    {
        try
        {
            return await watch.MoveNextAsync().ConfigureAwait(false);
        }
        catch (StoreRefusedException refused) when (refused is { Fault: StoreFault.Compacted, IsReset: false })
        {
            return false;
        }
    }

    private async IAsyncEnumerable<string> MarkersAsync(
        bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var reported = 0L; ;)
        {
            var (_, now) = await client.ReadNumberAsync(TagIndex.OffsetKey(root), restoreMarker, cancellation)
                .ConfigureAwait(false);
            await foreach (var marker in ScanAsync(cancellation).ConfigureAwait(false))
            {
                if (marker.CreateRevision > reported && marker.CreateRevision <= now)
                {
                    yield return marker.Key;
                }
            }

            if (!isLive)
            {
                yield break;
            }

            reported = now;
            var watch = client.WatchBatchesAsync(KeyRange.Prefix(root), new() { FromRevision = now + 1 }, cancellation)
                .GetAsyncEnumerator(cancellation);
            await using var disposal = watch.ConfigureAwait(false);

            // A revision may span batches. It is reported only when complete, because a scan would report it again.
            for (List<KeyChange> created = []; await TryMoveAsync(watch).ConfigureAwait(false);)
            {
                created.AddRange(watch.Current.Changes.Where(
                    change => change.Entry?.CreateRevision == change.Revision && IsMarker(change.Key)));
                reported = Math.Max(reported, watch.Current.Revision);
                foreach (var change in created.Where(change => change.Revision <= reported))
                {
                    yield return change.Key;
                }

                created.RemoveAll(change => change.Revision <= reported);
            }
        }
    }

    /// <summary>Skips the rest of the entity in which a page ends, so each entity costs at most two pages.</summary>
    private async IAsyncEnumerable<StoreEntry> ScanAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var range = KeyRange.Prefix(root); ;)
        {
            var scan = new Scan(range) { KeysOnly = true, Limit = KeysPerPage };
            var page = await client.ScanPageAsync(scan, cancellation).ConfigureAwait(false);
            foreach (var marker in page.Entries.Where(entry => IsMarker(entry.Key)))
            {
                yield return marker;
            }

            if (!page.HasMore)
            {
                yield break;
            }

            var last = page.Entries[^1].Key;
            range = NameIn(last) is not { } name ? range.After(last)
                : string.CompareOrdinal(last, MarkerOf(name)) < 0
                ? range with { Start = KeyRange.Of(MarkerOf(name)).Start }
                : range with { Start = KeyRange.Prefix($"{root}{name}/").End };
        }
    }

    private string? NameIn(string key) => key.IndexOf('/', root.Length) is >= 0 and var end
        ? key[root.Length..end]
        : null;

    private string MarkerOf(string name) =>
        $"{root}{name}/{(SafeName.IsHash(name) ? EventLog.IdKey : EventLog.HighestKey)}";

    private bool IsMarker(string key) => NameIn(key) is { } name && key == MarkerOf(name);
}
