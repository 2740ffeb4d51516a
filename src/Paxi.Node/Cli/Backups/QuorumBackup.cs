using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>Saves the keys of a running cluster, for <c>backup</c> and <c>export</c>.</summary>
internal sealed class QuorumBackup(
    CliContext context, StoreCall call, IClusterAccess cluster, BackupFile target, CancellationToken cancellation)
{
    private const string NoQuorumAdvice =
        "if the quorum is lost, use `paxi backup` with --read any (servers only), or stop a replica and use --data DIR";

    private ClusterProtocol _protocol = ClusterProtocol.TotalOrder;
    private BackupLimits? _limits;
    private bool _hasQuorum;

    public KeyRange Range { get; init; } = KeyRange.All;

    public BackupConsistency Consistency { get; init; }

    /// <summary>The replica that should send the values; null for the nearest.</summary>
    public ReplicaId? First { get; init; }

    /// <summary>What a file without a revision guarantees.</summary>
    public static string GuaranteeOf(ExportSummary summary) => summary.HasWholeTransactions
        ? $"with whole transactions, {(summary.IsOneInstant ? "all" : "but not")} at one instant"
        : "consistent only for each key";

    /// <param name="describe">The line that reports the saved file.</param>
    /// <returns>The exit status.</returns>
    public async Task<int> RunAsync(Func<ExportSummary, string> describe)
    {
        try
        {
            var summary = await SaveAsync();
            var line = describe(summary) + BackupFile.Leased(summary);
            return call.Saved(line, isOutputTaken: target.Path is null, json =>
            {
                json.WriteNumber("keys", summary.Keys);
                json.WriteNumber("leased", summary.Leased);
                json.WriteBoolean(ExportFile.OneInstant, summary.IsOneInstant);
                json.WriteBoolean(ExportFile.WholeTransactions, summary.HasWholeTransactions);
                json.WriteNumber("revision", summary.Revision);
            });
        }
        catch (InconsistentException inconsistent)
        {
            return call.NotDone(Outcome.Failed, "not written", inconsistent.Message);
        }
        catch (PaxiException fault) when (!cancellation.IsCancellationRequested && !_hasQuorum
            && fault.Reply.FailureKind is not (FailureKind.PermissionDenied or FailureKind.ClusterReplaced))
        {
            return call.NotDone(fault.Reply with { Error = $"{fault.Reply.Error}; {NoQuorumAdvice}" });
        }
        catch (Exception problem) when (Files.IsOfThePath(problem))
        {
            return call.NotDone(Outcome.Failed, "not written", $"{target}: {Files.Reason(problem)}");
        }
    }

    private async Task<ExportSummary> SaveAsync()
    {
        var perKey = await ClusterKeys.OpenPerKeyAsync(call, cluster, Range, cancellation);
        _hasQuorum = perKey is null;
        var limits = ReadLimitsAsync(hasHistory: perKey is null);
        if (perKey is null)
        {
            return await SaveRevisionAsync(limits);
        }

        // Scans of single keys exist only without a total order.
        if (perKey.HasScans)
        {
            _protocol = await ClusterProtocol.WithoutOrderAsync(call, cluster, cancellation);
        }

        // Following the voters may close the connections over which the limits are read.
        _limits = await limits;
        await cluster.FollowVotersAsync(cancellation);
        return Consistency == BackupConsistency.PerKey ? await SaveEachKeyAsync(perKey) : await SaveTransactionsAsync();
    }

    private async Task<BackupLimits?> ReadLimitsAsync(bool hasHistory) =>
        target.IsSealed ? await ClusterLimits.ReadAsync(call, cluster, hasHistory, cancellation) : null;

    private Task<ExportSummary> SaveRevisionAsync(Task<BackupLimits?> limits)
    {
        var snapshots = new RangeSnapshotDownload(cluster, call.Client, First);
        var scan = new Scan(Range) { Timeout = call.Timeout };
        return target.WriteAsync(
            file => new RevisionExport(call.Client, snapshots.ReadAsync, file, target.IsSealed) { Limits = limits }
                .WriteAsync(scan, cancellation),
            cancellation);
    }

    private async Task<ExportSummary> SaveTransactionsAsync()
    {
        var requiresInstant = Consistency == BackupConsistency.Instant;
        var problem = requiresInstant ? "the keys cannot be saved at one instant" : "transactions cannot be kept whole";
        const string PerKeyAdvice = "--consistency per-key accepts a file that may have part of a transaction";

        if (!_protocol.RecordsTransactions)
        {
            throw new InconsistentException($"{problem}: the store has no revisions; {PerKeyAdvice}");
        }

        using var download = new TransactionalDownload(cluster, call.Client, First, call.Timeout, requiresInstant);
        if (await download.FetchAsync(cancellation) is { } obstacle)
        {
            var advice = cluster.IsForwarded ? PerKeyAdvice : $"{PerKeyAdvice}; {NoQuorumAdvice}";
            throw new InconsistentException($"{problem}: {obstacle}; {advice}");
        }

        if (download.WhyNoInstant is { } reason)
        {
            context.Error.WriteLine("warning: The file does not show one instant, so it may have a write but lack an "
                + $"earlier write of another key. Repeat the command when this is resolved: {reason}.");
        }

        return await target.WriteAsync(
            async file =>
            {
                var writer = new ExportWriter(file, revision: 0, target.IsSealed)
                {
                    HasWholeTransactions = true,
                    IsOneInstant = download.WhyNoInstant is null,
                };

                // The floors must be read after the copy, but need not wait until it is sorted and written.
                var floors = ReadFloorsAsync();
                var highest = await download.WriteAsync(writer, Range, cancellation);
                return await writer.EndAsync(await OriginAsync(floors, highest), _limits, cancellation);
            },
            cancellation);
    }

    private Task<ExportSummary> SaveEachKeyAsync(PerKeyReader keys) => target.WriteAsync(
        file => ExportFile.WriteAsync(
            keys.ReadAsync(cancellation), revision: 0, file, target.IsSealed,
            () => OriginAsync(ReadFloorsAsync(), keys.HighestRevision), _limits, cancellation),
        cancellation);

    private Task<ClusterFloors> ReadFloorsAsync() => ClusterFloors.ReadAnyAsync(cluster, cancellation);

    /// <param name="revision">The highest revision of a saved key.</param>
    private async Task<BackupOrigin?> OriginAsync(Task<ClusterFloors> reading, long revision)
    {
        var floors = await reading;

        // The floors may be ahead of the clock, and the saved keys need not show that.
        return floors.Newest is null && _protocol.HasFloors
            ? throw new InconsistentException("the floors of revisions and fencing tokens cannot be read, so a restore "
                + $"could lower those numbers: {floors.Obstacle!.Reason}")
            : floors.ToOrigin(revision, (call.Client as PaxiClient)?.ClusterId);
    }

    private sealed class InconsistentException(string message) : Exception(message);
}
