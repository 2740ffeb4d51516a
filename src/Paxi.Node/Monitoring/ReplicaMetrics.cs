using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Node.Common;

namespace Paxi.Node.Monitoring;

/// <summary>
/// Exports one replica's state to Prometheus. It is read only during a scrape, and values that the replica does not
/// report are omitted. The names must not change, because dashboards and alerts depend on them.
/// </summary>
/// <param name="journal">The journal's directory; null for a journal in memory.</param>
internal sealed class ReplicaMetrics(ReplicaAccess access, ProtocolPromises promises, RequestTimes requests, string? journal)
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Null without TLS.</summary>
    public TlsFiles? Tls { get; init; }

    public bool HasDisk => journal is not null;

    /// <returns>The status that the metrics show; null if the replica did not answer.</returns>
    public async Task<ParsedStatus?> WriteAsync(Stream body, CancellationToken cancellation)
    {
        var page = new MetricsPage(access.Self.ToString());
        var status = await AskAsync(cancellation);
        var isReady = status is not null && status.FindProblem(!access.ProposesAnywhere) is null;
        page.Gauge("paxi_ready", "1 while /health returns ok", isReady);
        page.Gauge(
            "paxi_diverged", "1 while the replica does not serve because its history differs from that of other voters",
            status is { Links.HasDiverged: true });
        if (!access.ProposesAnywhere)
        {
            var leader = status?.Gateway.Leader;
            page.Gauge("paxi_leader_known", "1 while the replica knows a leader", leader is not null);
            page.Gauge("paxi_leading", "1 while the replica considers itself the leader", leader == access.Self);
        }

        if (status is not null)
        {
            AddAccess(page, status.Access);
        }

        if (status is { State: ReplicaState.Running })
        {
            AddVoters(page, status);
            AddProgress(page, status);
            AddStore(page, status);
        }

        page.Gauge("paxi_journal_sync_age_seconds", "How long the current sync has been running; 0 if there is none",
            status?.SyncAge?.TotalSeconds);
        AddDisk(page);
        AddCertificates(page);
        await page.Registry.CollectAndExportAsTextAsync(body, cancellation);
        await requests.Registry.CollectAndExportAsTextAsync(body, cancellation);
        return status;
    }

    /// <summary>A replica without users may be unable to compare itself with peers, so it has its own gauge.</summary>
    private static void AddAccess(MetricsPage page, AccessStatus? rules)
    {
        page.Gauge("paxi_access_control", "1 if the replica has access rules", rules is { IsOn: true });
        page.Gauge("paxi_access_different_peers",
            "Connected replicas that have access rules, but not those of this replica", rules?.Different ?? 0);
    }

    private static void AddVoters(MetricsPage page, ParsedStatus status)
    {
        page.Gauge("paxi_epoch", "The number of the current epoch", status.Epoch.Number);
        page.Gauge("paxi_voters", "Voters in the current epoch",
            status.Epoch.Voters.IsEmpty ? null : status.Epoch.Voters.Length);
        page.Gauge("paxi_voters_reachable",
            "Voters that the replica has heard from recently, including itself",
            (status.Links.Hears ?? status.Epoch.Heard)?.Length);
    }

    private static void AddProgress(MetricsPage page, ParsedStatus status)
    {
        page.Gauge("paxi_executed_slot", "The last slot executed", status.Protocol.Executed);
        page.Gauge("paxi_catching_up", "1 while the replica fetches missing slots, objects or a snapshot",
            status.Protocol.CatchUp is not null || status.Protocol.FetchesObjects);
        page.Counter("paxi_commands_taken_total",
            "Commands received from clients or forwarded by other replicas",
            status.Gateway.TakenCommands);
        page.Counter("paxi_requests_refused_total",
            "Requests that the replica's gateway refused", status.Gateway.RefusedRequests);
    }

    private void AddStore(MetricsPage page, ParsedStatus status)
    {
        // These protocols keep their own table of objects, and use the store only to execute a command on one.
        var hasOwnTable = promises.Order == CommandOrder.None || promises.MovesObjects;
        page.Gauge("paxi_keys", "Keys that the replica holds",
            hasOwnTable ? status.Protocol.Objects : status.Gateway.Keys);
        page.Gauge("paxi_store_bytes", "Bytes of keys, versions and the sessions of objects in memory",
            promises.Order == CommandOrder.None ? null : status.Gateway.StoreBytes);
        page.Gauge("paxi_quota_bytes", "The usage at which writes are refused", status.Quota.Limit);
        page.Gauge("paxi_quota_used_bytes", "Bytes that count towards the quota", status.Quota.Used);
        page.Gauge("paxi_disk_needed_bytes", "Free bytes that a compaction of the journal needs",
            status.Quota.DiskNeeded);
        page.Gauge("paxi_revision", "The revision of the store; 0 until revisions are enabled",
            promises.OneLog ? status.Gateway.Revision ?? 0 : null);
    }

    private void AddDisk(MetricsPage page)
    {
        if (journal is null)
        {
            return;
        }

        try
        {
            var disk = new DriveInfo(journal);
            page.Gauge("paxi_disk_free_bytes", "Free bytes on the disk of the journal", disk.AvailableFreeSpace);
            page.Gauge("paxi_disk_size_bytes", "Size of the disk of the journal", disk.TotalSize);
            // A compaction may delete a file after it was listed.
            var files = new DirectoryInfo(journal).EnumerateFiles("*", SearchOption.AllDirectories);
            page.Gauge("paxi_journal_disk_bytes", "Bytes of the journal's files", files.Sum(static file => file.Exists ? file.Length : 0));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The other figures matter most when the disk is broken.
        }
    }

    private void AddCertificates(MetricsPage page)
    {
        var now = DateTimeOffset.UtcNow;
        foreach (var file in (Tls?.Expiries() ?? []).GroupBy(static one => one.Setting))
        {
            page.FileGauge("paxi_certificate_expiry_timestamp_seconds", "When the first certificate of a file expires",
                file.Key, file.Min(static one => one.NotAfter).ToUnixTimeSeconds());
            page.FileGauge("paxi_certificate_expiring", "1 while a certificate of a file expires soon or has expired",
                file.Key, file.Any(one => one.WarnAfter <= now) ? 1 : 0);
        }
    }

    private async Task<ParsedStatus?> AskAsync(CancellationToken cancellation)
    {
        try
        {
            return (await access.Replica.Ask<ReplicaStatus>(StatusRequest.Instance, StatusTimeout, cancellation))
                .Parse();
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
