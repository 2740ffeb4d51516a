using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Configuration;

/// <summary>
/// Loads configuration with one scan of the prefix, and then reloads it from a mirror that continues from that scan.
/// It reports a reset of the store to <c>OnError</c>.
/// </summary>
internal sealed class PaxiConfigurationProvider(PaxiConfigurationSource source) : ConfigurationProvider, IDisposable
{
    private static readonly Action<ILogger, string, Exception> LogFault = LoggerMessage.Define<string>(
        LogLevel.Warning, new EventId(1, "LoadFailed"), "Loading the configuration below '{Prefix}' failed.");

    private static readonly Action<ILogger, string, Exception> LogLocalScan = LoggerMessage.Define<string>(
        LogLevel.Warning, new EventId(2, "LoadedLocally"),
        "The configuration below '{Prefix}' is one replica's copy, which may be stale until a complete scan succeeds.");

    private readonly ILoggerFactory _loggers = source.LoggerFactory ?? NullLoggerFactory.Instance;
    private readonly string _prefix = source.Prefix is "" or [.., '/'] ? source.Prefix : source.Prefix + "/";
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lock _gate = new();

    /// <summary>Held during <see cref="Load"/>, so that scans are published in order.</summary>
    private readonly Lock _loading = new();

    /// <summary>The keys behind the current data; null until a scan has succeeded.</summary>
    private MirrorSnapshot? _published;

    /// <summary>Stops the current mirror; null until the first one starts.</summary>
    private CancellationTokenSource? _following;
    private PaxiClient? _ownClient;

    private KeyRange Range => KeyRange.Prefix(_prefix);

    public override void Load()
    {
        lock (_loading)
        {
            // A mirror that ran during the scan could publish newer values, which the scan would then replace.
            _following?.Cancel();
            _following?.Dispose();
            var isRunning = _following is not null;
            _following = null;
            try
            {
                LoadOnce(isRunning);
                isRunning = true;
            }
            finally
            {
                if (isRunning && source.ReloadOnChange)
                {
                    _following = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token);
                    _ = FollowAsync(_following.Token);
                }
            }
        }
    }

    public void Dispose()
    {
        _disposed.Cancel();
        Disconnect();
    }

    public override string ToString() => $"{nameof(PaxiConfigurationProvider)} for '{_prefix}'";

    private void LoadOnce(bool isRunning)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token);
        try
        {
            var client = Connect();
            timeout.CancelAfter(source.LoadTimeout);

            // One replica's copy may lack any key, so it suffices only for an application that can start without them.
            var scanning = source.Optional
                ? ScanOrCopyAsync(client, timeout.Token)
                : ScanCompletelyAsync(client, timeout.Token);
            var (snapshot, obstacle) = scanning.WaitAsync(timeout.Token).GetAwaiter().GetResult();
            Publish(snapshot, _disposed.Token);
            if (obstacle is not null)
            {
                Report(obstacle, LogLocalScan);
            }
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
                if (!isRunning)
                {
                    Disconnect();
                }

                throw error;
            }

            Report(error, LogFault);
        }
    }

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

    private async Task FollowAsync(CancellationToken stopped)
    {
        // Listeners and error handlers must not run within Load.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        for (var failures = 0; !stopped.IsCancellationRequested; failures++)
        {
            try
            {
                var mirror = new RangeMirror(StoreClient.Of(Connect()), Range, OnMirrorFault);
                await foreach (var snapshot in mirror.FollowAsync(_published, stopped).ConfigureAwait(false))
                {
                    failures = snapshot.State == MirrorState.Ready ? 0 : failures;
                    ReloadIf(Publish(snapshot, stopped));
                }
            }
            catch (Exception fault)
            {
                if (!stopped.IsCancellationRequested)
                {
                    ReportInBackground(fault, LogFault);
                }
            }

            var pause = RetryPause.After(failures);
            await Task.Delay(pause, stopped).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await PollAsync(stopped).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Keeps the data current in a store that refuses watches, as with <c>store.revisions = off</c>. Its failure needs
    /// no report, because the next mirror reports the same cause.
    /// </summary>
    private async Task PollAsync(CancellationToken stopped)
    {
        stopped.ThrowIfCancellationRequested();
        var scanned = await ScanCompletelyAsync(Connect(), stopped).ConfigureAwait(false);
        ReloadIf(Publish(scanned.Snapshot, stopped));
    }

    /// <summary>
    /// Without a total order, a complete scan may need every zone, so a local one takes its place if it fails or takes
    /// half of the time.
    /// </summary>
    private async Task<Scanned> ScanOrCopyAsync(IPaxiClient client, CancellationToken cancellation)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var complete = ScanCompletelyAsync(client, abandoned.Token);
        try
        {
            return await complete.WaitAsync(source.LoadTimeout / 2, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is PaxiException or TimeoutException)
        {
            // With a total order, the complete scan may still succeed in time.
            var local = ScanLocallyAsync(client, abandoned.Token);
            await Task.WhenAny(local, complete).ConfigureAwait(false);
            if (!complete.IsCompletedSuccessfully && await local.ConfigureAwait(false) is { } copy)
            {
                return new Scanned(copy, fault);
            }

            return await complete.ConfigureAwait(false);
        }
        finally
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task<Scanned> ScanCompletelyAsync(IPaxiClient client, CancellationToken cancellation) =>
        new(await ScanAsync(client, ReadMode.Log, cancellation).ConfigureAwait(false));

    /// <summary>
    /// Returns the current keys with what is newer in one replica's copy. Returns null if that cannot be read, or if
    /// the store has a total order.
    /// </summary>
    private async Task<MirrorSnapshot?> ScanLocallyAsync(IPaxiClient client, CancellationToken cancellation)
    {
        try
        {
            var copy = await ScanAsync(client, ReadMode.Any, cancellation).ConfigureAwait(false);
            if (copy.Revision != StoreResult.NoRevision)
            {
                return null;
            }

            return _published is { } last
                ? last.WithNewer(await StatesAsync(client, last, copy, cancellation).ConfigureAwait(false))
                : copy;
        }
        catch (PaxiException)
        {
            return null;
        }
    }

    /// <summary>Only the revision of a key that the copy lacks shows whether it was deleted.</summary>
    private async Task<List<KeyChange>> StatesAsync(
        IPaxiClient client, MirrorSnapshot last, MirrorSnapshot copy, CancellationToken cancellation)
    {
        // A key that a ready mirror has not reported may have been deleted. The next mirror finds out.
        var addsKeys = !source.ReloadOnChange || !last.History.WasReady;
        var states = copy.Entries.Values.Where(entry => addsKeys || last.Entries.ContainsKey(entry.Key))
            .Select(static entry => new KeyChange(entry.Key, entry.ModRevision, entry, null)).ToList();
        foreach (var key in last.Entries.Keys.Where(key => !copy.Entries.ContainsKey(key)))
        {
            var read = await client.ScanPageAsync(new Scan(KeyRange.Of(key)) { Mode = ReadMode.Any }, cancellation)
                .ConfigureAwait(false);
            var entry = read.Entries is [var found] && LockEntries.IsShown(found) ? found : null;
            states.Add(new KeyChange(key, read.Revision, entry, null));
        }

        return states;
    }

    private async Task<MirrorSnapshot> ScanAsync(IPaxiClient client, ReadMode mode, CancellationToken cancellation)
    {
        var scan = new Scan(Range) { Mode = mode };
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

        var state = mode == ReadMode.Any ? MirrorState.Stale : MirrorState.Ready;
        return MirrorSnapshot.After(_published, state, entries, [], MissingRevisions.Mark(scan.Revision));
    }

    /// <summary>Returns whether the configuration has changed. Readers take no lock, so they get a copy.</summary>
    /// <param name="stopped">Cancelled if a later load has taken over.</param>
    private bool Publish(MirrorSnapshot snapshot, CancellationToken stopped)
    {
        lock (_gate)
        {
            stopped.ThrowIfCancellationRequested();
            var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            foreach (var entry in snapshot.Entries.Values
                .Where(entry => entry.Key.Length > _prefix.Length)
                .OrderByDescending(static entry => entry.ModRevision)
                .ThenBy(static entry => entry.Key, StringComparer.Ordinal))
            {
                data.TryAdd(entry.Key[_prefix.Length..].Replace('/', ':'), entry.Text);
            }

            var previous = Data;
            Data = data;
            _published = snapshot;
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
            // A listener failed, for example on invalid options. The mirror continues, to deliver the correction.
            ReportInBackground(fault, LogFault);
        }
    }

    private void OnMirrorFault(Exception fault) =>
        ReportInBackground(fault, fault is StoreRefusedException { IsReset: true } ? LogFault : LogLocalScan);

    private void ReportInBackground(Exception fault, Action<ILogger, string, Exception> log)
    {
        try
        {
            Report(fault, log);
        }
        catch (Exception)
        {
            // The background task has no caller to throw to, and reloading must continue.
        }
    }

    private void Report(Exception fault, Action<ILogger, string, Exception> log)
    {
        log(_loggers.CreateLogger<PaxiConfigurationSource>(), _prefix, fault);
        source.OnError?.Invoke(fault);
    }

    /// <param name="Obstacle">Why the scan was only local; null if it was complete.</param>
    private sealed record Scanned(MirrorSnapshot Snapshot, Exception? Obstacle = null);
}
