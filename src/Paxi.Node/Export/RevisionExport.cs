using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

// A range of more than 2 MiB comes from a snapshot at one replica. If no replica sends that, the keys are scanned
// instead, which fails if the revision is compacted before the scan ends.

/// <summary>
/// Reads a range from one replica as it is at <paramref name="minRevision"/> or a later one, in at least one page.
/// </summary>
/// <exception cref="IOException">No replica sends it, or it ends early.</exception>
internal delegate IAsyncEnumerable<RangeSnapshotPage> RangeSnapshotSource(
    KeyRange range, long minRevision, CancellationToken cancellation);

/// <summary>
/// Writes the keys of one revision as an <see cref="ExportFile"/>. A range of more than one page comes from a
/// <see cref="RangeSnapshotSource"/>, which needs no history. If that fails, a scan takes over, which works with any
/// replica for as long as the history has its revision.
/// </summary>
/// <param name="to">Only its asynchronous methods are used.</param>
internal sealed class RevisionExport(IPaxiClient client, RangeSnapshotSource snapshots, Stream to, bool isSealed)
{
    private ExportWriter? _file;
    private LeaseLookup? _leases;
    private QueueLookup? _queues;

    /// <summary>Only the last line needs them, so they may be read while the keys are copied.</summary>
    public Task<BackupLimits?> Limits { get; init; } = Task.FromResult<BackupLimits?>(null);

    /// <exception cref="PaxiException">A page was not read; what was written has no last line.</exception>
    public async Task<ExportSummary> WriteAsync(Scan scan, CancellationToken cancellation)
    {
        _leases = new LeaseLookup(client, scan.Timeout, cancellation);
        _queues = new QueueLookup(client, scan.Timeout, cancellation);
        var first = await FirstPageAsync(scan, cancellation);
        if (!first.HasMore)
        {
            await AddAsync(first, cancellation);
        }
        else if (await CopySnapshotAsync(scan, first.Revision, cancellation) is var (remaining, problem))
        {
            await ScanAsync(remaining, problem, cancellation);
        }

        return await _file!.EndAsync(origin: null, await Limits, cancellation);
    }

    private static PaxiFailedException Failed(string error) => new(Replies.Failed(error));

    private async Task<ScanResult> FirstPageAsync(Scan scan, CancellationToken cancellation)
    {
        try
        {
            var page = await client.ScanPageAsync(scan, cancellation);
            return page.Revision > 0 ? page : throw new StoreRefusedException(new Reply
            {
                Outcome = Outcome.Failed,
                Error = "the protocol has no total order, which a snapshot of one instant needs",
                Store = new StoreRefusal(StoreFault.NoOrder, 0),
            });
        }
        catch (PaxiFailedException refused) when (refused.Reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            throw new PaxiFailedException(
                refused.Reply with { Error = $"{refused.Reply.Error}; paxi backup saves the keys of any protocol" });
        }
    }

    /// <returns>The scan for the keys that are missing, and why they are; null if none are.</returns>
    private async Task<(Scan Missing, string Problem)?> CopySnapshotAsync(
        Scan remaining, long minRevision, CancellationToken cancellation)
    {
        await using var pages = snapshots(remaining.Range, minRevision, cancellation).GetAsyncEnumerator(cancellation);
        for (var isInOrder = true; ;)
        {
            try
            {
                if (!await pages.MoveNextAsync())
                {
                    return null;
                }
            }
            catch (IOException problem)
            {
                // A scan cannot tell which keys have come out of order.
                return isInOrder ? (remaining, problem.Message) : throw Failed(
                    $"the transfer was interrupted: {problem.Message}");
            }

            var page = pages.Current;
            await AddAsync(page.Revision, page.Entries, cancellation);
            isInOrder &= page.IsInOrder;
            var range = page.Entries is [.., var last] ? remaining.Range.After(last.Key) : remaining.Range;
            remaining = remaining with { Revision = page.Revision, Range = range };
        }
    }

    private async Task ScanAsync(Scan scan, string problem, CancellationToken cancellation)
    {
        try
        {
            while (true)
            {
                var page = await client.ScanPageAsync(scan, cancellation);
                await AddAsync(page, cancellation);
                if (!page.HasMore)
                {
                    return;
                }

                scan = scan with { Revision = _file!.Revision, Range = scan.Range.After(page.Entries[^1].Key) };
            }
        }
        catch (PaxiFailedException refused) when (refused.Reply.Store is StoreRefusal { Fault: StoreFault.Compacted })
        {
            throw Failed($"{refused.Reply.Error}. A store that changes this fast must be read from a replica's frozen "
                + $"state, and that failed: {problem}");
        }
    }

    private Task AddAsync(ScanResult page, CancellationToken cancellation) => AddAsync(
        page.Revision,
        [.. page.Entries.Select(static entry => new RangeSnapshotEntry(entry.Key, entry.Value, entry.Lease))],
        cancellation);

    private async Task AddAsync(
        long revision, IReadOnlyList<RangeSnapshotEntry> entries, CancellationToken cancellation)
    {
        _file ??= new ExportWriter(to, revision, isSealed);
        var createRevisions = await _queues!.FindAsync(entries, revision);
        foreach (var (entry, lease, created) in entries.Zip(await _leases!.FindAsync(entries), createRevisions))
        {
            await _file.AddAsync(entry.Key, entry.Value, lease, created, cancellation);
        }
    }
}
