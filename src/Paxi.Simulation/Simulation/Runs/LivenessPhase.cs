namespace Paxi.TestKit.Simulation;

/// <summary>
/// The liveness phase. All faults that the plan heals have healed, so the clients' requests must complete.
/// </summary>
internal sealed class LivenessPhase(
    RunContext run, ProbeClients probes, RunClients clients, RollingUpgrade upgrade, StoreRun store, KeyStoreRun keys)
{
    private readonly AvailabilityProbe _availability = new(run, probes);
    private readonly ConvergenceProbe _convergence = new(run, probes);
    private readonly LocalReadProbe _localReads = new(run, probes);
    private readonly ObjectLogProbe _objectLogs = new(run, probes);
    private readonly LockExpiryProbe _locks = new(run, probes);
    private readonly CustomMachineRun _customMachine = new(run, probes);

    /// <summary>
    /// Extra time for wide-area links, where each of a client's sequential operations may take its full timeout.
    /// </summary>
    private TimeSpan LongLinkAllowance => run.Plan.Conditions.IsFar
        ? run.Workload.Timeout * (run.Workload.Operations / run.Workload.Clients)
        : TimeSpan.Zero;

    public void Run()
    {
        if (run.IsOver)
        {
            return;
        }

        run.Injector.HealAll();
        if (!StopCopy())
        {
            return;
        }

        // A bootstrap needs every founder, so a permanent fault may begin only after it.
        if (!run.Cluster.IsCreated && !run.Reach(() => run.Cluster.IsCreated, () => "the cluster is not created"))
        {
            return;
        }

        upgrade.Finish();
        Rejoin();
        run.Broken = run.Plan.Lasting is { } lasting ? run.Injector.Begin(lasting) : run.Injector.Exited;
        var timeout = run.Options.LivenessBound + run.Workload.Timeout + LongLinkAllowance;
        if (!run.Reach(clients.AreDone, timeout, () => "clients still wait for the end of their operations")
            || !RepairDamage()
            || !RemoveMember()
            || !(run.Workload.CustomCommands is { } own ? _customMachine.InvokeEverywhere(own) : StoreServes())
            || !new LocalityProbe(run).ClientsReturn(clients.Homes)
            || !store.LeasesExpire()
            || !keys.WatchesCatchUp()
            || !keys.LeasesExpire()
            || !_locks.LocksExpire()
            || !run.Reach(() => !run.Cluster.Epochs.Newest.IsJoint, () =>
                $"the members are still being changed: {run.Cluster.Epochs.Newest}")
            || (_objectLogs.HasObjectLogs && !new SharedKeyProbe(run).TransactionsProgress())
            || !run.Reach(() => run.Cluster.HasConverged(run.Broken), () =>
                "the replicas have not executed the same slots")
            || !_convergence.AnswersAgree())
        {
            return;
        }

        if (run.Cluster.Ledger.IsFollowed)
        {
            run.Cluster.CheckConverged(run.Broken);
        }

        if (_objectLogs.HasObjectLogs && !run.IsOver && _objectLogs.VotesStayBounded())
        {
            _objectLogs.SurviveZoneFailure();
        }

        if (run.Plan.Degradation is { } fault && !run.IsOver && new DegradedPhase(run, fault).Run())
        {
            RecoverFromDegradation();
        }

        if (run.Plan.LostZone is { } zone && clients.Locks is { } locks && !run.IsOver)
        {
            new LostZonePhase(run, locks, zone).Run();
        }
        else
        {
            new InterruptedChangeProbe(run).Run();
        }
    }

    /// <summary>The replicas that were down, slow or cut off must serve again, and catch up.</summary>
    private void RecoverFromDegradation()
    {
        run.Injector.HealAll();
        if (_availability.WriteEverywhere()
            && run.Reach(run.Cluster.HasConverged, () => "the degraded replicas have not caught up")
            && run.Cluster.Ledger.IsFollowed)
        {
            run.Cluster.CheckConverged();
        }
    }

    /// <summary>
    /// Waits until all voters have rejoined the in-sync set, if the protocol has one. Otherwise the permanent fault
    /// could hit the only replica that has all the data.
    /// </summary>
    private void Rejoin()
    {
        if (run.Plan.Lasting is not null && run.Cluster.Protocol.LeavesOutAfter(run.Cluster.Settings) is not null)
        {
            run.Advance(
                () => run.Cluster.Epochs.Newest is var epoch
                    && (epoch.Lineup?.Members.Length ?? epoch.Voters.Length) == epoch.Voters.Length,
                run.Options.LivenessBound);
            run.RunFor(RunContext.CatchUpTime);
        }
    }

    private bool StoreServes() =>
        _availability.WriteEverywhere() && _objectLogs.WriteEverything() && _convergence.StatesAgree()
        && _localReads.CopiesAgree() && _availability.ReadEverything() && _availability.ReadOtherKeys()
        && _availability.ReadEverywhere();

    /// <summary>A replica that still runs on a copy of its disk must stop, now that its peers can reach it.</summary>
    private bool StopCopy()
    {
        if (run.Cluster.OnCopy is not { } victim)
        {
            return true;
        }

        for (var waited = TimeSpan.Zero; waited < run.Options.LivenessBound && !run.Injector.Copies.HasStopped;
            waited += ProbeClients.RetryInterval)
        {
            run.RunFor(ProbeClients.RetryInterval);
        }

        if (!run.Injector.Copies.HasStopped)
        {
            var status = run.Cluster.StatusOf(victim);
            run.Cluster.Checks.Report(DiskCopies.CopiesStop, "a journal that lacks a state which its peers have stored",
                $"{victim} has not stopped on a copy of its disk. It is {status?.State}: {status?.Reason}");
        }

        if (!run.IsOver)
        {
            run.Injector.Copies.PutRealDiskBack();
            run.Cluster.Node(victim).Start();
        }

        return !run.IsOver;
    }

    /// <summary>Restarts the corrupted replica, so that it finds unread damage, and awaits the repair.</summary>
    private bool RepairDamage()
    {
        if (run.Injector.Corruptor.Victim is not { } victim || !run.Cluster.Epochs.Newest.Voters.Contains(victim)
            || run.Cluster.Node(victim) is not { Disk.HasCorruptedRecords: true } node)
        {
            return true;
        }

        node.Restart();
        return run.Reach(
            () => !node.Disk.HasCorruptedRecords,
            () => $"{victim} still has corrupted records");
    }

    private bool RemoveMember()
    {
        if (run.Plan.Lasting?.Removed is not { } removed
            || run.Healthy.FirstOrDefault(replica => replica != removed) is not { Zone: > 0 } driver)
        {
            return true;
        }

        var isAnswered = false;
        run.World.Adopt();
        run.Cluster.AskToChange(driver, [], [removed], ended =>
        {
            isAnswered = true;
            var outcome = ended.Error is null ? "members changed" : "changes of members refused or taken back";
            run.Cluster.Coverage[outcome]++;
        });
        return run.Reach(() => isAnswered, () => $"the request to remove {removed} got no response");
    }
}
