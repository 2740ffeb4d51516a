using System.Runtime.CompilerServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Export;

namespace Paxi.Node.Backups;

/// <summary>
/// Reads the keys of a store that has no common revision, for a backup. It prefers scans, because wpaxos counts each
/// read of a single key when it chooses the key's owner, so regular backups would move every rarely used key to their
/// zone. If the protocol has no scans, or a page fails, the remaining keys come from <see cref="ListedKeys"/>.
/// </summary>
/// <param name="scan">Reads one page; null if the store is known to refuse that.</param>
/// <param name="readListed">Lists the keys of a range, and reads each.</param>
internal sealed class PerKeyReader(
    Func<Scan, Task<ScanResult>>? scan, Func<KeyRange, IAsyncEnumerable<ExportedKey>> readListed)
{
    public KeyRange Range { get; init; } = KeyRange.All;

    public bool HasScans => scan is not null;

    /// <summary>The highest revision of the keys that have been read.</summary>
    public long HighestRevision { get; private set; }

    /// <summary>Reads the keys in byte order.</summary>
    /// <exception cref="PaxiException">The keys could not be listed or read.</exception>
    public async IAsyncEnumerable<ExportedKey> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var rest = Range;
        while (await TryScanAsync(rest, cancellation) is { } page)
        {
            foreach (var entry in page.Entries)
            {
                yield return NoteRevision(ListedKeys.ToExported(entry));
            }

            if (!page.HasMore)
            {
                yield break;
            }

            rest = rest.After(page.Entries[^1].Key);
        }

        await foreach (var key in readListed(rest).WithCancellation(cancellation))
        {
            yield return NoteRevision(key);
        }
    }

    private ExportedKey NoteRevision(ExportedKey key)
    {
        HighestRevision = Math.Max(HighestRevision, key.Revision);
        return key;
    }

    private async Task<ScanResult?> TryScanAsync(KeyRange range, CancellationToken cancellation)
    {
        try
        {
            var page = new Scan(range) { Mode = ReadMode.Log, IncludesReleasedLocks = true };
            return scan is null ? null : await scan(page);
        }
        catch (PaxiException)
        {
            // If the cause lasts, the listing fails too, and its error names the replicas that are missing.
            cancellation.ThrowIfCancellationRequested();
            return null;
        }
    }
}
