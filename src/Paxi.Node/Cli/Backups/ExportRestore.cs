using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>Restores a backup or an export, as the initial state of a cluster or by writes to one.</summary>
internal sealed class ExportRestore
{
    private readonly CliContext _context;
    private readonly IClusterAccess _cluster;
    private readonly ExportSource _source;
    private readonly ExportSummary _summary;
    private readonly SavedPlacement? _placement;
    private readonly TimeSpan? _timeToLive;
    private readonly CancellationToken _cancellation;

    /// <summary>Checks the whole file.</summary>
    /// <param name="timeToLive">The user's choice for leases that have none in the file.</param>
    /// <exception cref="InvalidDataException">The file is not a complete export.</exception>
    public ExportRestore(
        CliContext context, IClusterAccess cluster, ExportSource source, TimeSpan? timeToLive,
        CancellationToken cancellation)
    {
        (_context, _cluster, _source) = (context, cluster, source);
        (_timeToLive, _cancellation) = (timeToLive, cancellation);
        _summary = source.Check();
        _placement = SavedPlacement.Of(_summary);
    }

    /// <summary>The layout in which replicas with these settings take the keys; null if they need writes.</summary>
    public static StateLayout? LayoutFor(PaxiSettings settings) => new ClusterProtocol(settings).AreRevisionsOff
        ? null
        : IInstallsState.Of(KnownProtocols.Named(settings.Algorithm))?.Layout;

    /// <param name="settings">Those of the waiting replicas, for which <see cref="LayoutFor"/> has a layout.</param>
    /// <returns>The exit status; null if the keys must be written to a running cluster.</returns>
    /// <exception cref="PaxiException">No cluster is known to exist.</exception>
    public async Task<int?> CreateClusterAsync(
        StoreCall call, PaxiSettings settings, ClusterCreation creation, FounderClient founder)
    {
        var layout = LayoutFor(settings)!.Value;
        var protocol = layout == StateLayout.Snapshot ? ClusterProtocol.TotalOrder : new ClusterProtocol(settings);
        var preparation = Prepare(protocol);
        var described = layout == StateLayout.Snapshot ? await creation.AskForHistoryAsync() : null;
        if (described?.State == BootstrapState.Exists)
        {
            return null;
        }

        var built = await BuildAsync(preparation, protocol, layout, settings, described?.HistoryBytes);
        using (built.File)
        {
            if (!await creation.CreateAsync(built.File))
            {
                return null;
            }
        }

        if (_summary.Limits is { } limits)
        {
            ClusterLimits.ReportDifferences(_context.Error, limits, built.Limits);
        }

        _placement?.ReportDifferences(_context.Error, protocol.HasFloors ? await founder.ReadPlacementAsync() : null);
        await preparation.FinishAsync(_cancellation);
        return Done(call, built.Counts);
    }

    public async Task<int> WriteAsync(StoreCall call, ClusterProtocol protocol)
    {
        await ReportLimitsAsync(call, protocol);
        var preparation = Prepare(protocol);
        var lockFloor = await preparation.BeforeRestoreAsync(call, _placement, _cancellation);
        var import = await preparation.CreateImportAsync(call, lockFloor, _timeToLive, _cancellation);
        var stop = await import.RunAsync();
        await preparation.FinishAsync(_cancellation);
        if (stop is null)
        {
            return Done(call, import.Counts);
        }

        var isDeniedAtOnce =
            stop is { Outcome: Outcome.Failed, FailureKind: FailureKind.PermissionDenied } && !import.HasWritten;
        return call.Stopped(
            stop.Outcome, import.Counts.Written, BackupFile.Keys(_summary.Keys),
            isDeniedAtOnce ? stop.Error : RestoreAdvice.After(stop), json => Write(json, import.Counts));
    }

    /// <summary>Reports a repeated restore whose first attempt has succeeded; null for any other cluster.</summary>
    public async Task<int?> TryReportRepeatedAsync(StoreCall call, ClusterProtocol protocol, ClusterCreation creation)
    {
        if (_cluster.Channel is null || !await creation.IsCreatedFromAsync(_source.Hash()))
        {
            return null;
        }

        // The first attempt may have ended before it printed the differences.
        await ReportLimitsAsync(call, protocol);
        if (_placement is not null)
        {
            var floors = protocol.HasFloors ? await ClusterFloors.ReadAnyAsync(_cluster, _cancellation) : null;
            _placement.ReportDifferences(_context.Error, floors?.Newest?.Placement?.ToPlacement());
        }

        return call.Done(
            "nothing was changed: the cluster was created from this file; use --overwrite to write its keys again",
            json => Write(json, ImportCounts.None));
    }

    private async Task ReportLimitsAsync(StoreCall call, ClusterProtocol protocol)
    {
        if (_summary.Limits is { } limits)
        {
            var hasHistory = protocol.HasTotalOrder && limits.HistoryBytes is not null;
            var current = await ClusterLimits.ReadAsync(call, _cluster, hasHistory, _cancellation);
            ClusterLimits.ReportDifferences(_context.Error, limits, current);
        }
    }

    private RestorePreparation Prepare(ClusterProtocol protocol)
    {
        var preparation = new RestorePreparation(_context, _cluster, protocol, _summary, _source);
        preparation.CheckFile(_timeToLive);
        return preparation;
    }

    /// <summary>The result does not refer to the store, so that its memory can be released.</summary>
    private async Task<(InitialStateFile File, ImportCounts Counts, BackupLimits Limits)> BuildAsync(
        RestorePreparation preparation, ClusterProtocol protocol, StateLayout layout, PaxiSettings settings,
        long? historyBytes)
    {
        var (store, import) =
            preparation.CreateInitialImport(layout, settings, historyBytes, _timeToLive, _cancellation);
        if (await import.RunAsync() is { } stop)
        {
            throw new PaxiFailedException(Replies.Failed($"no cluster was created: {stop.Error}"));
        }

        var retention = (RetentionResult)store.Execute(new GetRetention()).Store!;
        var limits = new BackupLimits(
            Quota: null, retention.HistoryBytes, retention.MaxVersions, retention.MaxOldVersionBytes);
        var quota = RestoreQuota.NeededBy(_source.Needs, protocol) ?? 0;
        return (new InitialStateFile(store, _source.Hash(), quota), import.Counts, limits);
    }

    private int Done(StoreCall call, ImportCounts counts) =>
        call.Done($"restored {BackupFile.Keys(counts.Written)}{counts.Summary}", json => Write(json, counts));

    private void Write(Utf8JsonWriter json, ImportCounts counts) => counts.Write(json, "restored", _summary);
}
