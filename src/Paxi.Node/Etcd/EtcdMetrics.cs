using System.Diagnostics.Metrics;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Node.Monitoring;
using Prometheus;

namespace Paxi.Node.Etcd;

/// <summary>
/// The metrics of etcd's standard alerts that have an equivalent here. They have no labels, because the alerts combine
/// the members of a cluster by removing only the label <c>instance</c>.
/// </summary>
internal sealed class EtcdMetrics : IDisposable
{
    private readonly CollectorRegistry _syncs = Metrics.NewCustomRegistry();
    private readonly MeterListener _listener = new();
    private readonly Backend _backend;
    private readonly string _self;

    public EtcdMetrics(Backend backend)
    {
        (_backend, _self) = (backend, backend.Access.Self.ToString());
        if (backend.Metrics.HasDisk)
        {
            ObserveSyncs();
        }
    }

    public async Task WriteAsync(Stream body, ParsedStatus? status, CancellationToken cancellation)
    {
        var page = new MetricsPage(replica: null);

        // Unlike a learner of etcd, a healthy replica without a vote knows no leader.
        if (!_backend.Access.ProposesAnywhere && status?.HasVote != false)
        {
            var leader = status?.Gateway.Leader;
            page.Gauge("etcd_server_has_leader", "1 while the replica knows a leader", leader is not null);
            page.Gauge("etcd_server_is_leader", "1 while the replica considers itself the leader",
                leader == _backend.Access.Self);
            page.Counter("etcd_server_leader_changes_seen_total",
                "How often the replica has learned of a new leader", _backend.LeaderChanges);
        }

        page.Counter("etcd_server_proposals_failed_total",
            "Writes through this port that timed out or found no leader", _backend.FailedProposals);
        page.Gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes that count towards the quota", status?.Quota.Used);
        page.Gauge("etcd_server_quota_backend_bytes", "The usage at which writes are refused", status?.Quota.Limit);

        // etcdctl check datascale reads this one.
        page.Gauge("process_resident_memory_bytes", "Resident memory of the process", Environment.WorkingSet);
        await page.Registry.CollectAndExportAsTextAsync(body, cancellation);
        await _syncs.CollectAndExportAsTextAsync(body, cancellation);
    }

    public void Dispose() => _listener.Dispose();

    private void ObserveSyncs()
    {
        var histogram = Metrics.WithCustomRegistry(_syncs).CreateHistogram(
            "etcd_disk_wal_fsync_duration_seconds", "Time to write and sync a batch of the journal",
            new HistogramConfiguration { Buckets = Histogram.ExponentialBuckets(0.001, 2, 14) });
        _listener.SetMeasurementEventCallback<double>((_, seconds, tags, _) =>
        {
            // Several replicas may share the process.
            if (tags is [{ Value: string replica }] && replica == _self)
            {
                histogram.Observe(seconds);
            }
        });
        _listener.Start();
        _listener.EnableMeasurementEvents(JournalMetrics.SyncDuration);
    }
}
