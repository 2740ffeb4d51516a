using System.Threading.Channels;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Configuration;

/// <summary>
/// Loads configuration by scanning the prefix at one revision and watching it from the next, so the data is always a
/// consistent snapshot. Per-object protocols have no store-wide revision, so there it merges changes key by key.
/// It scans again after a compaction or a reset, and reports a reset to <c>OnError</c>.
/// </summary>
internal sealed class PaxiConfigurationProvider(PaxiConfigurationSource source) : ConfigurationProvider, IDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(10);

    private static readonly Action<ILogger, string, Exception> LogFault = LoggerMessage.Define<string>(
        LogLevel.Warning, new EventId(1, "LoadFailed"), "Loading the configuration below '{Prefix}' failed.");

    private static readonly Action<ILogger, string, Exception> LogLocalScan = LoggerMessage.Define<string>(
        LogLevel.Warning, new EventId(2, "LoadedLocally"),
        "The configuration below '{Prefix}' is one replica's copy, which may be stale until a complete scan succeeds.");

    private readonly ILoggerFactory _loggers = source.LoggerFactory ?? NullLoggerFactory.Instance;
    private readonly string _prefix = source.Prefix is "" or [.., '/'] ? source.Prefix : source.Prefix + "/";
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lock _gate = new();
    private readonly KeyEntries _keys = new();

    /// <summary>The keys at a revision of the store. While that is 0, <see cref="_keys"/> has the keys.</summary>
    private Dictionary<string, StoreEntry> _entries = [];
    private long _revision;
    private PaxiClient? _ownClient;
    private int _isFollowing;

    public override void Load()
    {
        Scanned? scanned = null;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token);
        try
        {
            var client = Connect();
            timeout.CancelAfter(source.LoadTimeout);

            // One replica's copy may lack any key, so it suffices only for an application that can start without them.
            var scanning = source.Optional
                ? ScanAsync(client, source.LoadTimeout / 2, timeout.Token)
                : ScanCompletelyAsync(client, timeout.Token).WaitAsync(timeout.Token);
            scanned = scanning.GetAwaiter().GetResult();
            Publish();
        }
        catch (Exception fault)
            when (fault is PaxiException or OperationCanceledException or Actors.Configuration.ConfigurationException)
        {
            var reason = fault is OperationCanceledException ? $"no answer within {source.LoadTimeout}" : fault.Message;
            var error = new InvalidOperationException(
                $"the configuration below '{_prefix}' cannot be read from Paxi: {reason}", fault);
            if (!source.Optional)
            {
                // Nobody disposes of a provider whose first load has thrown.
                if (_isFollowing == 0)
                {
                    Disconnect();
                }

                throw error;
            }

            Report(error);
        }

        ReportIfLocal(scanned);
        if (source.ReloadOnChange && Interlocked.Exchange(ref _isFollowing, 1) == 0)
        {
            _ = Task.Run(() => FollowAsync(scanned?.Revision, _disposed.Token));
        }
    }

    public void Dispose()
    {
        _disposed.Cancel();
        Disconnect();
    }

    public override string ToString() => $"{nameof(PaxiConfigurationProvider)} for '{_prefix}'";

    private static TimeSpan Doubled(TimeSpan pause) => pause * 2 < MaxPause ? pause * 2 : MaxPause;

    private IPaxiClient Connect()
    {
        lock (_gate)
        {
            _disposed.Token.ThrowIfCancellationRequested();
            return source.Client ?? (_ownClient ??= source.Connection!.Connect(_loggers));
        }
    }

    private void Disconnect()
    {
        PaxiClient? own;
        lock (_gate)
        {
            (own, _ownClient) = (_ownClient, null);
        }

        own?.Dispose();
    }

    /// <param name="revision">The revision of the initial scan, or null if that scan failed.</param>
    private async Task FollowAsync(long? revision, CancellationToken disposed)
    {
        for (var pause = FirstPause; !disposed.IsCancellationRequested; revision = null)
        {
            try
            {
                var client = Connect();
                if (revision is null)
                {
                    var scanned = await ScanAsync(client, Timeout.InfiniteTimeSpan, disposed).ConfigureAwait(false);
                    revision = scanned.Revision;
                    ReloadIf(Publish());
                    ReportIfLocal(scanned);
                }

                if (revision == 0)
                {
                    await FollowKeysAsync(client, () => pause = FirstPause, disposed).ConfigureAwait(false);
                }

                // A revision that is larger than a page comes in several batches.
                var waiting = new List<KeyChange>();
                var options = new WatchOptions { FromRevision = revision.Value + 1 };
                await foreach (var batch in client.WatchBatchesAsync(KeyRange.Prefix(_prefix), options, disposed).ConfigureAwait(false))
                {
                    if (batch.Revision < revision)
                    {
                        // To the watch this looks like a start in the future, but the scan has seen that revision.
                        throw new InvalidOperationException(
                            $"the store was reset: it went back from revision {revision} to {batch.Revision}");
                    }

                    waiting.AddRange(batch.Changes);
                    ReloadIf(Apply(waiting, batch.Revision));
                    pause = batch.Changes.Count > 0 ? FirstPause : pause;
                }
            }
            catch (Exception fault)
            {
                var isBehind = fault is StoreRefusedException { Fault: StoreFault.Compacted, IsReset: false };
                if (!isBehind && !disposed.IsCancellationRequested)
                {
                    Report(fault);
                }
            }

            await Task.Delay(pause, disposed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = Doubled(pause);
        }
    }

    /// <summary>Watches the prefix on a per-object protocol. Changes are applied without waiting for a scan.</summary>
    private async Task FollowKeysAsync(IPaxiClient client, Action progressed, CancellationToken disposed)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(disposed);
        var gaps = Channel.CreateBounded<bool>(1);
        var reconciling = ReconcileAsync(client, gaps.Reader, ended.Token);
        try
        {
            // A key may have changed before the watch began, so its start counts as a gap.
            var isFirst = true;
            var batches = client.WatchBatchesAsync(KeyRange.Prefix(_prefix), new WatchOptions(), disposed);
            await foreach (var batch in batches.ConfigureAwait(false))
            {
                lock (_gate)
                {
                    if (isFirst)
                    {
                        _keys.BeginWatch();
                    }

                    foreach (var change in batch.Changes)
                    {
                        _keys.Apply(change);
                    }
                }

                if (isFirst || batch.HasGap)
                {
                    gaps.Writer.TryWrite(true);
                }

                isFirst = false;

                ReloadIf(Publish());
                progressed();
            }
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await reconciling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Rescans after each gap in the watch until a complete scan succeeds. Reports the first error.</summary>
    private async Task ReconcileAsync(IPaxiClient client, ChannelReader<bool> gaps, CancellationToken ended)
    {
        await foreach (var _ in gaps.ReadAllAsync(ended).ConfigureAwait(false))
        {
            for (var pause = FirstPause; ; pause = Doubled(pause))
            {
                try
                {
                    var scanned = await ScanAsync(client, Timeout.InfiniteTimeSpan, ended).ConfigureAwait(false);
                    ReloadIf(Publish());
                    if (scanned.Obstacle is null)
                    {
                        break;
                    }

                    ReportIfLocal(pause == FirstPause ? scanned : null);
                }
                catch (Exception fault) when (!ended.IsCancellationRequested)
                {
                    if (pause == FirstPause)
                    {
                        Report(fault);
                    }
                }

                await Task.Delay(pause, ended).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Scans the prefix, and leaves publishing to the caller. Without a total order, a complete scan may need every
    /// zone, so a local one takes its place if it fails or takes longer than <paramref name="localAfter"/>.
    /// </summary>
    private async Task<Scanned> ScanAsync(IPaxiClient client, TimeSpan localAfter, CancellationToken cancellation)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var complete = ScanCompletelyAsync(client, abandoned.Token);
        try
        {
            return await complete.WaitAsync(localAfter, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is PaxiException or TimeoutException)
        {
            // With a total order, the complete scan may still succeed in time.
            var local = ScanLocallyAsync(client, abandoned.Token);
            await Task.WhenAny(local, complete).ConfigureAwait(false);
            if (!complete.IsCompletedSuccessfully && await local.ConfigureAwait(false))
            {
                return new Scanned(0, fault);
            }

            return await complete.ConfigureAwait(false);
        }
        finally
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task<Scanned> ScanCompletelyAsync(IPaxiClient client, CancellationToken cancellation)
    {
        var (startRevision, number) = BeginScan();
        var (entries, revision) = await ReadAsync(client, ReadMode.Log, cancellation).ConfigureAwait(false);
        lock (_gate)
        {
            if (revision == 0)
            {
                _keys.MergeComplete(number, entries);
                entries = [];
            }
            else if (revision >= startRevision && revision < _revision)
            {
                // The watch has overtaken a scan that the application asked for. In contrast, a scan that is older than
                // the revision known at its start means that the store was reset, and is applied.
                return new Scanned(revision);
            }

            (_entries, _revision) = (entries, revision);
            return new Scanned(revision);
        }
    }

    /// <summary>Merges one replica's copy into the keys. False if it cannot be read, or has a total order.</summary>
    private async Task<bool> ScanLocallyAsync(IPaxiClient client, CancellationToken cancellation)
    {
        var (startRevision, number) = BeginScan();
        try
        {
            if (startRevision != 0
                || await ReadAsync(client, ReadMode.Any, cancellation).ConfigureAwait(false) is not (var entries, 0))
            {
                return false;
            }

            List<string> missing;
            lock (_gate)
            {
                missing = _keys.MergeLocal(number, entries);
            }

            foreach (var key in missing)
            {
                var read = new Scan(KeyRange.Of(key)) { Mode = ReadMode.Any, KeysOnly = true };
                if (await client.ScanPageAsync(read, cancellation).ConfigureAwait(false) is { Entries: [] } absent)
                {
                    lock (_gate)
                    {
                        _keys.Remove(key, absent.Revision);
                    }
                }
            }

            return true;
        }
        catch (PaxiException)
        {
            return false;
        }
    }

    private (long Revision, long Number) BeginScan()
    {
        lock (_gate)
        {
            return (_revision, _keys.BeginScan());
        }
    }

    private async Task<(Dictionary<string, StoreEntry> Entries, long Revision)> ReadAsync(
        IPaxiClient client, ReadMode mode, CancellationToken cancellation)
    {
        var scan = new Scan(KeyRange.Prefix(_prefix)) { Mode = mode };
        var entries = new Dictionary<string, StoreEntry>(StringComparer.Ordinal);
        ScanResult page;
        do
        {
            page = await client.ScanPageAsync(scan, cancellation).ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                entries[entry.Key] = entry;
            }

            scan = scan with
            {
                Range = page.HasMore ? scan.Range.After(page.Entries[^1].Key) : scan.Range,
                Revision = scan.Revision == 0 ? page.Revision : scan.Revision,
            };
        }
        while (page.HasMore);

        return (entries, Math.Max(scan.Revision, 0));
    }

    /// <summary>Applies and removes the changes up to that revision. Returns whether the data has changed.</summary>
    private bool Apply(List<KeyChange> waiting, long revision)
    {
        lock (_gate)
        {
            var due = waiting.FindAll(change => change.Revision > _revision && change.Revision <= revision);
            waiting.RemoveAll(change => change.Revision <= revision);
            foreach (var change in due)
            {
                if (change.Entry is { } entry)
                {
                    _entries[change.Key] = entry;
                }
                else
                {
                    _entries.Remove(change.Key);
                }

                _revision = change.Revision;
            }

            return due.Count > 0 && Publish();
        }
    }

    /// <summary>Returns whether the configuration has changed. Readers take no lock, so they get a copy.</summary>
    private bool Publish()
    {
        lock (_gate)
        {
            var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            foreach (var entry in (_revision == 0 ? _keys.Present : _entries.Values)
                .Where(entry => entry.Key.Length > _prefix.Length)
                .OrderByDescending(static entry => entry.ModRevision)
                .ThenBy(static entry => entry.Key, StringComparer.Ordinal))
            {
                data.TryAdd(entry.Key[_prefix.Length..].Replace('/', ':'), entry.Text);
            }

            var previous = Data;
            Data = data;
            return data.Count != previous.Count
                || data.Any(pair => !previous.TryGetValue(pair.Key, out var value) || value != pair.Value);
        }
    }

    private void ReloadIf(bool hasChanged)
    {
        try
        {
            if (hasChanged)
            {
                OnReload();
            }
        }
        catch (AggregateException fault)
        {
            // A listener failed, for example on invalid options. The watch continues, to deliver the correction.
            Report(fault);
        }
    }

    private void ReportIfLocal(Scanned? scanned)
    {
        if (scanned?.Obstacle is { } obstacle)
        {
            Report(obstacle, LogLocalScan);
        }
    }

    private void Report(Exception fault, Action<ILogger, string, Exception>? log = null)
    {
        try
        {
            (log ?? LogFault)(_loggers.CreateLogger<PaxiConfigurationSource>(), _prefix, fault);
            source.OnError?.Invoke(fault);
        }
        catch (Exception) when (_isFollowing == 1)
        {
            // The background task has no caller to throw to, and reloading must continue.
        }
    }

    /// <param name="Revision">The store's revision, or 0 if it has none.</param>
    /// <param name="Obstacle">Why the scan was only local; null if it was complete.</param>
    private sealed record Scanned(long Revision, Exception? Obstacle = null);
}
