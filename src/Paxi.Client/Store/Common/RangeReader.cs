using System.Runtime.CompilerServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Executes a <see cref="Scan"/>. Without a total order, it reads pages with <see cref="ScanKeys"/>. Such a page is
/// either local (from one replica, and possibly stale) or complete (checked with a quorum).
/// </summary>
/// <remarks>
/// Without a total order, past revisions, revision filters, sorting by anything but the key, and a range Scan in a
/// transaction or in SendAsync fail with NoOrder. Only wpaxos reads keys in descending order.
/// <para>
/// A scan normally moves no key to another owner. A key that is being written, or on which a replica lags, is read from
/// its owner. That read counts for the steal policy, and in wankeeper it recalls the key's token.
/// </para>
/// <para>
/// A complete scan of vpaxos, wankeeper or paxos_groups needs a quorum of each group. A replica that lacks some of the
/// keys does a complete scan instead of a local one. In vpaxos, a replica has only its own zone's values, so this
/// applies to a page with other keys. In paxos_groups, it applies to every page of a replica that is not in every
/// group.
/// </para>
/// </remarks>
internal sealed class RangeReader(StoreClientBase store, Func<Command, CancellationToken, Task<Reply>> send)
{
    /// <summary>Each read may return a value of 1 MiB.</summary>
    private const int MaxConcurrentReads = 64;

    private volatile bool _hasNoOrder;

    /// <summary>
    /// The scan of one key as a command that counts as a write, which gives the key a revision where each key has its
    /// own log. It changes no value: its condition always holds, and only makes the gateway ask for revisions.
    /// </summary>
    public static Conditional StartingRevisions(Scan scan) => new(
        [new Condition(scan.Range, EntryField.ModRevision, Relation.Greater) { Number = -1 }],
        [scan],
        [new DeleteRange(scan.Range)]);

    public async Task<ScanResult> PageAsync(Scan scan, CancellationToken cancellation)
    {
        // A caller passes the revision of one page to the next, whether or not the protocol has one.
        scan = scan is { Revision: StoreResult.NoRevision, Range.IsSingle: false } ? scan with { Revision = 0 } : scan;
        if (!_hasNoOrder || scan.Range.IsSingle)
        {
            try
            {
                return await store.DoAsync<ScanResult>(scan, cancellation).ConfigureAwait(false);
            }
            catch (StoreRefusedException refused) when (refused.Fault == StoreFault.NoOrder && !scan.Range.IsSingle)
            {
                _hasNoOrder = true;
            }
        }

        ThrowIfUnsupported(scan);
        var page = scan.CountOnly
            ? await CountAsync(scan, cancellation).ConfigureAwait(false)
            : await ReadAsync(scan, cancellation).ConfigureAwait(false);
        return page with { Revision = StoreResult.NoRevision };
    }

    /// <summary>All pages of a scan in the order of keys, at the revision of the first if there is one.</summary>
    public async IAsyncEnumerable<StoreEntry> ScanAsync(
        Scan scan, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (true)
        {
            var page = await PageAsync(scan, cancellation).ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                yield return entry;
            }

            if (!page.HasMore)
            {
                yield break;
            }

            scan = scan with
            {
                Range = scan.RangeAfter(page.Entries[^1].Key),
                Revision = scan.Revision == 0 ? page.Revision : scan.Revision,
            };
        }
    }

    private static void ThrowIfUnsupported(Scan scan)
    {
        var bounds = scan.MinModRevision | scan.MaxModRevision | scan.MinCreateRevision | scan.MaxCreateRevision;
        var unsupported = scan switch
        {
            { Revision: not 0 } => "read a past revision",
            _ when bounds != 0 => "filter by revision",
            { SortBy: not EntryField.Key } => "be sorted by anything but the key",
            _ => null,
        };
        if (unsupported is not null)
        {
            throw StoreRefusedException.Of(StoreFault.NoOrder,
                $"a scan cannot {unsupported}, because the protocol has no total order; "
                + "it can read the current keys in key order (docs/concepts/per-object-store.md)");
        }

        if (scan.Limit < 0)
        {
            throw StoreClientBase.Fault(
                Replies.Failed("the limit and the revisions of a scan are 0 or more", FailureKind.Invalid));
        }
    }

    private async Task<ScanResult> CountAsync(Scan scan, CancellationToken cancellation)
    {
        var (keys, count) = (scan with { CountOnly = false, KeysOnly = true, Descending = false, Limit = 0 }, 0L);
        await foreach (var _ in ScanAsync(keys, cancellation).ConfigureAwait(false))
        {
            count++;
        }

        return new ScanResult([], count, HasMore: false);
    }

    /// <summary>
    /// Reads until there is an entry or the range ends, because callers continue after the last entry. Listed keys that
    /// turn out to be absent are replaced if the scan has a limit, so that a request for ten keys returns ten.
    /// </summary>
    private async Task<ScanResult> ReadAsync(Scan scan, CancellationToken cancellation)
    {
        var limit = scan.Limit is 0 or > ScanKeys.MaxKeys ? ScanKeys.MaxKeys : (int)scan.Limit;
        var command = new ScanKeys(scan.Range)
        {
            Limit = limit,
            KeysOnly = scan.KeysOnly,
            Descending = scan.Descending,
            Mode = scan.Mode,
            Timeout = scan.Timeout,
            HasPriority = scan.HasPriority,
        };
        var (entries, bytes) = (new List<StoreEntry>(), 0L);
        while (true)
        {
            var page = await ListAsync(command, cancellation).ConfigureAwait(false);
            await foreach (var entry in EntriesAsync(scan, page, cancellation).ConfigureAwait(false))
            {
                if (entries.Count == limit || bytes >= StoreLimits.PageBytes)
                {
                    return new ScanResult(entries, ScanResult.Uncounted, HasMore: true);
                }

                entries.Add(MissingRevisions.Mark(entry));
                bytes += entry.Key.Length + entry.Value.Length;
            }

            if (page.Rest is not { } rest)
            {
                return new ScanResult(entries, entries.Count, HasMore: false);
            }

            var wanted = limit == ScanKeys.MaxKeys ? 1 : limit;
            if (entries.Count >= wanted || bytes >= ScanKeys.PageBytes / 2)
            {
                return new ScanResult(entries, ScanResult.Uncounted, HasMore: true);
            }

            // Some protocols list deleted keys too. A small limit would skip them only a few at a time.
            command = command with { Range = rest, Limit = Math.Min(4 * command.Limit, ScanKeys.MaxKeys) };
        }
    }

    private async Task<KeyPage> ListAsync(ScanKeys command, CancellationToken cancellationToken)
    {
        var reply = await store.SendAsync(command, cancellationToken).ConfigureAwait(false);
        return reply.Store as KeyPage ?? throw StoreClientBase.ExceptionFor(command, reply, cancellationToken);
    }

    /// <summary>Yields the entries that the scan shows. Those that the page lacks are read concurrently.</summary>
    private async IAsyncEnumerable<StoreEntry> EntriesAsync(
        Scan scan, KeyPage page, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var unread = new Queue<PageKey>(page.Keys.Where(IsUnread));
        var read = new Queue<StoreEntry?>();
        foreach (var key in page.Keys)
        {
            if (IsUnread(key) && read.Count == 0)
            {
                var reads = Enumerable.Range(0, Math.Min(MaxConcurrentReads, unread.Count))
                    .Select(_ => CompleteAsync(scan, unread.Dequeue(), page.HasKeyRevisions, cancellation));
                read = new Queue<StoreEntry?>(await Task.WhenAll(reads).ConfigureAwait(false));
            }

            var entry = IsUnread(key) ? read.Dequeue() : key.Entry;
            if (entry is not null && (scan.IncludesReleasedLocks || LockEntries.IsShown(entry)))
            {
                yield return scan.KeysOnly && !entry.Value.IsEmpty ? entry with { Value = default } : entry;
            }
        }

        bool IsUnread(PageKey key) => key.Entry is null
            || (scan is { KeysOnly: true, IncludesReleasedLocks: false } && LockEntries.LacksRecord(key));
    }

    /// <summary>A local copy of the listed revision suffices. Reading it moves no key away from its owner.</summary>
    private async Task<StoreEntry?> CompleteAsync(
        Scan scan, PageKey key, bool hasRevisions, CancellationToken cancellation)
    {
        if (hasRevisions && key.Entry is { ModRevision: > 0 } listed && scan.Mode != ReadMode.Any)
        {
            var local = await ReadKeyAsync(scan with { Mode = ReadMode.Any }, key.Key, hasRevisions, cancellation)
                .ConfigureAwait(false);
            if (local?.ModRevision == listed.ModRevision)
            {
                return local;
            }
        }

        return await ReadKeyAsync(scan, key.Key, hasRevisions, cancellation).ConfigureAwait(false);
    }

    /// <summary>Reads one key. Only a transaction returns a revision, but a get also works without revisions.</summary>
    private async Task<StoreEntry?> ReadKeyAsync(
        Scan scan, string key, bool hasRevisions, CancellationToken cancellation)
    {
        if (!hasRevisions)
        {
            var plain = new Get(key) { Mode = scan.Mode ?? ReadMode.Log, Timeout = scan.Timeout };
            var reply = await send(plain, cancellation).ConfigureAwait(false);
            if (reply.Outcome != Outcome.Done)
            {
                throw StoreClientBase.ExceptionFor(scan, reply, cancellation);
            }

            return reply.Value is { } value ? new StoreEntry(key, value, 0, 0, 1, 0) : null;
        }

        var get = new Scan(KeyRange.Of(key)) { KeysOnly = scan.KeysOnly && !LockEntries.IsRecordKey(key) };
        var command = new Conditional([], [get], []) { Mode = scan.Mode, Timeout = scan.Timeout };
        var result = await store.DoAsync<ConditionalResult>(command, cancellation).ConfigureAwait(false);
        return ((ScanResult)result.Results[0]).Entries is [var entry] ? entry : null;
    }
}
