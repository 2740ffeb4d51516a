using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Configuration;

/// <summary>
/// Scans the prefix at one revision and watches it from the next. What it shows is always the store at some revision.
/// Per-object protocols have no such revision, so there it scans again whenever the watch reports something.
/// </summary>
internal sealed class PaxiConfigurationProvider(PaxiConfigurationSource source) : ConfigurationProvider, IDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);

    private static readonly Action<ILogger, string, Exception> LogFault = LoggerMessage.Define<string>(
        LogLevel.Warning, new EventId(1, "LoadFailed"), "Loading the configuration below '{Prefix}' failed.");

    private readonly ILoggerFactory _loggers = source.LoggerFactory ?? NullLoggerFactory.Instance;
    private readonly string _prefix = source.Prefix is "" or [.., '/'] ? source.Prefix : source.Prefix + "/";
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lock _gate = new();
    private Dictionary<string, StoreEntry> _entries = [];
    private long _revision;

    /// <summary>How many scans have begun, and the number of the one that is shown.</summary>
    private long _scans;
    private long _shownScan;
    private PaxiClient? _own;
    private int _isFollowing;

    public override void Load()
    {
        long? revision = null;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token);
        try
        {
            var client = Connect();
            patience.CancelAfter(source.LoadTimeout);
            revision = ScanAsync(client, patience.Token).GetAwaiter().GetResult().Revision;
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

        if (source.ReloadOnChange && Interlocked.Exchange(ref _isFollowing, 1) == 0)
        {
            _ = Task.Run(() => FollowAsync(revision, _disposed.Token));
        }
    }

    public void Dispose()
    {
        _disposed.Cancel();
        Disconnect();
    }

    public override string ToString() => $"{nameof(PaxiConfigurationProvider)} for '{_prefix}'";

    private IPaxiClient Connect()
    {
        lock (_gate)
        {
            _disposed.Token.ThrowIfCancellationRequested();
            return source.Client ?? (_own ??= source.Connection!.Connect(_loggers));
        }
    }

    private void Disconnect()
    {
        PaxiClient? own;
        lock (_gate)
        {
            (own, _own) = (_own, null);
        }

        own?.Dispose();
    }

    /// <param name="revision">Of the scan that was made; null when there is none.</param>
    private async Task FollowAsync(long? revision, CancellationToken disposed)
    {
        for (var pause = FirstPause; !disposed.IsCancellationRequested; revision = null)
        {
            try
            {
                var client = Connect();
                if (revision is null)
                {
                    (revision, var hasChanged) = await ScanAsync(client, disposed).ConfigureAwait(false);
                    Announce(hasChanged);
                }

                if (revision == 0)
                {
                    // The first batch counts too, since a key may have changed before the watch began.
                    var batches = client.WatchBatchesAsync(KeyRange.Prefix(_prefix), new WatchOptions(), disposed);
                    await foreach (var _ in batches.ConfigureAwait(false))
                    {
                        Announce((await ScanAsync(client, disposed).ConfigureAwait(false)).HasChanged);
                        pause = FirstPause;
                    }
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
                    Announce(Apply(waiting, batch.Revision));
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
            pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }
    }

    private async Task<(long Revision, bool HasChanged)> ScanAsync(IPaxiClient client, CancellationToken cancellation)
    {
        var (before, number) = (Interlocked.Read(ref _revision), Interlocked.Increment(ref _scans));
        var scan = new Scan(KeyRange.Prefix(_prefix)) { Mode = ReadMode.Log };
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

        lock (_gate)
        {
            // The watch may have overtaken a scan that the application asked for. One that is behind what was known before it
            // began is of a store that has begun anew.
            if (scan.Revision == 0 ? number < _shownScan : scan.Revision >= before && scan.Revision < _revision)
            {
                return (scan.Revision, false);
            }

            (_entries, _revision, _shownScan) = (entries, scan.Revision, number);
            return (scan.Revision, Publish());
        }
    }

    /// <summary>Takes the changes up to that revision out of the list; whether the configuration is another now.</summary>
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

    /// <summary>Readers take no lock, so they get a new dictionary.</summary>
    private bool Publish()
    {
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in _entries.Values.Where(entry => entry.Key.Length > _prefix.Length)
            .OrderByDescending(static entry => entry.ModRevision).ThenBy(static entry => entry.Key, StringComparer.Ordinal))
        {
            data.TryAdd(entry.Key[_prefix.Length..].Replace('/', ':'), entry.Text);
        }

        var before = Data;
        Data = data;
        return data.Count != before.Count || data.Any(pair => !before.TryGetValue(pair.Key, out var value) || value != pair.Value);
    }

    private void Announce(bool hasChanged)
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
            // As options that are not valid: the change that mends them must be heard.
            Report(fault);
        }
    }

    private void Report(Exception fault)
    {
        try
        {
            LogFault(_loggers.CreateLogger<PaxiConfigurationSource>(), _prefix, fault);
            source.OnError?.Invoke(fault);
        }
        catch (Exception) when (_isFollowing == 1)
        {
            // There is nobody to throw it to, and reloading must go on.
        }
    }
}
