using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Checks the watches of single keys after the random faults have ended. Each trial has one known fault, so it can
/// demand a deadline or an exact start, which the random faults would excuse.
/// </summary>
internal sealed class KeyWatchTrials(RunContext run, ProbeClients probes, KeyWatchRun watches)
{
    /// <summary>Shorter than the time after which a replica that is cut off redirects its watchers.</summary>
    private static readonly TimeSpan s_partitionTime = TimeSpan.FromMilliseconds(800);

    /// <summary>It allows for the longest links of a run, and is well below the period of table comparisons.</summary>
    private static readonly TimeSpan s_catchUpDeadline = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_trafficPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_catchUpDelay = TimeSpan.FromMilliseconds(200);

    private bool _hasTraffic;

    public void Run()
    {
        var client = probes.Add(run.Healthy);
        foreach (var probe in Enum.GetValues<KeyWatchRun.Probe>())
        {
            watches.Ask(client, probe);
            if (!AwaitEvents(run.Options.LivenessBound, ""))
            {
                return;
            }
        }

        if (run.Broken.IsEmpty && watches.Serving is { } replica && run.Cluster.Node(replica).IsUp
            && StayFreshAfterPartition(replica))
        {
            StartAtRestartedReplica(replica);
        }
    }

    /// <summary>Checks that watches catch up after a partition, while another key is written constantly.</summary>
    private bool StayFreshAfterPartition(ReplicaId replica)
    {
        var others = OthersThan(replica);
        if (others.Count == 0)
        {
            return true;
        }

        _hasTraffic = true;
        WriteTraffic(probes.Add(others));
        SetCut(true);
        watches.Ask(probes.Add(others), KeyWatchRun.Probe.Put);
        run.RunFor(s_partitionTime);
        SetCut(false);
        var areFresh = run.Reach(() => watches.IsAnswered, static () => "the watched keys cannot be written")
            && AwaitEvents(s_catchUpDeadline,
                $"{s_catchUpDeadline.TotalSeconds:0} s after a partition of {replica}, under traffic, ");
        _hasTraffic = false;
        run.Cluster.Coverage["watches of keys after a partition"]++;
        return areFresh;

        void SetCut(bool isCut) => others.ForEach(other =>
            run.Cluster.Network.Link(replica, other).IsCut = run.Cluster.Network.Link(other, replica).IsCut = isCut);
    }

    /// <summary>Every replica has executed all writes of the keys, so a new watch must report none of them.</summary>
    private void StartAtRestartedReplica(ReplicaId replica)
    {
        if (!run.Reach(run.Cluster.HasConverged, static () => "the replicas have not executed the same slots"))
        {
            return;
        }

        var others = OthersThan(replica);
        run.Cluster.Node(replica).Restart();
        others.ForEach(other => run.Cluster.Network.Link(other, replica).Clog(s_catchUpDelay));
        watches.StartWatcher([replica, .. others]);
        if (run.Reach(() => watches.HaveStarted, static () => "a watch has not begun after a restart"))
        {
            run.RunFor(RunContext.CatchUpTime);
            watches.Ask(probes.Add(run.Healthy), KeyWatchRun.Probe.Delete);
            AwaitEvents(run.Options.LivenessBound, $"after a restart of {replica}, ");
            run.Cluster.Coverage["watches of keys after a restart"]++;
        }
    }

    private List<ReplicaId> OthersThan(ReplicaId replica) =>
        [.. run.Known.Where(other => other != replica && run.Cluster.Node(other).IsUp)];

    private void WriteTraffic(SimulatedClient client)
    {
        if (_hasTraffic)
        {
            client.SendOutsideHistory(
                new Set("traffic", "x"u8.ToArray()),
                _ => run.World.ScheduleOnce(s_trafficPause, () => WriteTraffic(client)));
        }
    }

    /// <summary>Waits until every watcher has what <see cref="KeyWatchRun.Ask"/> has found or written.</summary>
    private bool AwaitEvents(TimeSpan within, string occasion)
    {
        run.Advance(() => watches.Lack() is null, within);
        if (!run.IsOver && watches.Lack() is { } lack)
        {
            run.Cluster.Checks.Report(KeyWatchCheck.Title, KeyWatchCheck.Manual, occasion + lack);
        }

        return !run.IsOver;
    }
}
