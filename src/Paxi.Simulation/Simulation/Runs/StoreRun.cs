using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>The part of <see cref="WorkloadKind.Store"/> for protocols with a total order.</summary>
internal sealed class StoreRun(RunContext run, ProbeClients probes)
{
    /// <summary>The duration of a write after all faults have ended.</summary>
    private TimeSpan _writeTime;

    /// <summary>Null unless the run has revisions.</summary>
    public StoreContext? Context { get; private set; }

    public void AddChecks(StoreMix mix, Func<bool> tryBegin)
    {
        var bounds = new StoreBounds(run.Cluster.Settings.GetSize("store.history-bytes")!.Value, MaxLifetime);
        var check = run.Cluster.StoreCheck = new StoreCheck(
            new StoreChoices(run.Cluster.Ledger.Reference), bounds, () => run.World.Now);
        Context = new StoreContext(run.Workload, mix, run.Cluster, tryBegin);
        run.Cluster.Ledger.ExecutedFirst += check.Apply;
        run.Cluster.Checks.Add(check);
        run.Cluster.Checks.Add(Context.Locks);
    }

    /// <summary>
    /// Once the cluster is healthy, abandons one more lease with a key and checks that all leases expire in time. Then
    /// it reads all keys and the whole history at each replica.
    /// </summary>
    public bool LeasesExpire()
    {
        // Revisions cannot be enabled while a voter is unreachable.
        if (run.Cluster.StoreCheck is not { } check || !(check.State.HasRevisions || run.Broken.IsEmpty))
        {
            return true;
        }

        var client = probes.Add(run.Healthy);
        var grant = new GrantLease(Context!.Mix.TimeToLive);
        if (!Serve([client], () => grant))
        {
            return false;
        }

        var grantedAt = run.World.Now;
        if (!Serve([client], LastKey))
        {
            return false;
        }

        (check.HealthySince, _writeTime) = (run.World.Now, run.World.Now - grantedAt);
        run.Advance(
            () => check.State.Leases.IsEmpty,
            TimeSpan.FromTicks(Math.Max(0, (check.LastDue - run.World.Now).Ticks)) + RunContext.Instant);
        check.CheckLeasesLeft();
        SimulatedClient[] readers = [.. run.Healthy.Select(replica => probes.Add([replica]))];
        return Serve(readers, () => new Scan(KeyRange.All))
            && Serve(readers, () => new ReadChanges([KeyRange.All], check.State.Oldest) { WantsPrevious = true });

        Put LastKey() =>
            new("abandoned", Encoding.UTF8.GetBytes("last")) { Lease = check.State.Leases.Keys.LastOrDefault() };
    }

    public void CountCoverage()
    {
        if (run.Cluster.StoreCheck is { } check)
        {
            run.Cluster.Coverage["revisions"] += check.State.Revision;
            run.Cluster.Coverage["keys older than revisions"] +=
                check.State.HasRevisions ? check.State.At(1).Keys.Count : 0;
            run.Cluster.Coverage["leases that ran out"] += check.Expired;
            run.Cluster.Coverage["compactions by the bound"] += check.Trimmed;
        }
    }

    /// <summary>
    /// The expiry bound in Tick.cs, including the time for another replica to take over the lease clock.
    /// </summary>
    private TimeSpan MaxLifetime(TimeSpan timeToLive) =>
        (timeToLive * (1 + (run.Cluster.Settings.GetLong("lease.max-drift") / 1e6))) + TimeSpan.FromSeconds(0.3 + 2)
        + (3.5 * _writeTime);

    private bool Serve(SimulatedClient[] clients, Func<Command> command)
    {
        var missing = clients.Length;
        string? refusal = null;
        foreach (var client in clients)
        {
            probes.SendUntilDone(client, command, () => missing--, why => refusal = why);
        }

        return run.Reach(
            () => missing == 0, () => $"{StoreText.Of(command())} is not done ({refusal})");
    }
}
