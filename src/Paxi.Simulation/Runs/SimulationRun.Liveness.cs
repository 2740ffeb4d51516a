using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The liveness phase. All faults that the plan heals have healed, so the clients' requests must complete.
/// </summary>
public sealed partial class SimulationRun
{
    /// <summary>
    /// Between two tries of a fresh write or read: it may fail for certain, or its outcome be unknown, as when there
    /// are more clients than sessions.
    /// </summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    /// <summary>By then a replica that takes part again has what the others have.</summary>
    private static readonly TimeSpan s_rejoined = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan s_lateTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Over long links an operation may take as long as a client waits for it, and each client has many to do, one
    /// after another.
    /// </summary>
    private TimeSpan LongWay =>
        _plan.Conditions.IsFar ? _workload.Timeout * (_workload.Operations / _workload.Clients) : TimeSpan.Zero;

    /// <summary>The replicas that must serve.</summary>
    private IEnumerable<ReplicaId> Whole => Known.Where(replica => !_broken.Contains(replica));

    /// <summary>The replicas that clients know.</summary>
    private IEnumerable<ReplicaId> Known =>
        _plan.HasSwap ? _cluster.Replicas.Concat(_cluster.Spares) : _cluster.Replicas;

    private void LivenessPhase()
    {
        if (IsOver)
        {
            return;
        }

        _injector.HealAll();
        if (!StopCopy())
        {
            return;
        }

        EndUpgrade();
        Rejoin();
        _broken = _plan.Lasting is { } lasting ? _injector.Begin(lasting) : _injector.Exited;
        var timeout = _options.LivenessBound + _workload.Timeout + LongWay;
        if (!Reach(AreClientsDone, timeout, () => "clients still wait for the end of their operations")
            || !RepairDamage()
            || !RemoveSomebody()
            || !(_workload.Own is { } own ? InvokeEverywhere(own) : StoreServes())
            || !LeasesEnd()
            || !KeyWatchesCatchUp()
            || !KeyLeasesEnd()
            || !Reach(() => !_cluster.Epochs.Newest.IsJoint, _options.LivenessBound, () =>
                $"the members are still being changed: {_cluster.Epochs.Newest}")
            || !Reach(() => _cluster.HasConverged(_broken), _options.LivenessBound, () =>
                "the replicas have not executed the same slots")
            || !AnswerAlike())
        {
            return;
        }

        if (_cluster.Ledger.IsFollowed)
        {
            _cluster.CheckConverged(_broken);
        }

        if (HasObjectLogs && !IsOver && KeepFewVotes())
        {
            OutliveZone();
        }
    }

    /// <summary>
    /// Where voters leave out who is silent, a single one may be left that has everything. What stays broken must not
    /// meet it before others have that again.
    /// </summary>
    private void Rejoin()
    {
        if (_plan.Lasting is not null && _cluster.Protocol.LeavesOutAfter(_cluster.Settings) is not null)
        {
            Advance(
                () => _cluster.Epochs.Newest is var epoch
                    && (epoch.Lineup?.Members.Length ?? epoch.Voters.Length) == epoch.Voters.Length,
                _options.LivenessBound);
            Advance(static () => false, s_rejoined);
        }
    }

    private bool StoreServes() =>
        WriteEverywhere() && WriteEverything() && HoldAlike() && CopiesAgree() && ReadEverything() && ReadEverywhere();

    /// <summary>A replica that still runs on a copy of its disk must stop, now that its peers can reach it.</summary>
    private bool StopCopy()
    {
        if (_cluster.OnCopy is not { } victim)
        {
            return true;
        }

        for (var waited = TimeSpan.Zero; waited < _options.LivenessBound && !_injector.Copies.HasStopped;
            waited += s_pause)
        {
            Advance(static () => false, s_pause);
        }

        if (!_injector.Copies.HasStopped)
        {
            var status = _cluster.StatusOf(victim);
            _cluster.Checks.Report(DiskCopies.CopiesStop, "a journal that lacks a state which its peers have stored",
                $"{victim} has not stopped on a copy of its disk. It is {status?.State}: {status?.Reason}");
        }

        if (!IsOver)
        {
            _injector.Copies.PutRealDiskBack();
            _cluster.Node(victim).Start();
        }

        return !IsOver;
    }

    /// <summary>A damaged entry that nobody has read is found by a restart.</summary>
    private bool RepairDamage()
    {
        if (_injector.Corruptor.Victim is not { } victim || !_cluster.Epochs.Newest.Voters.Contains(victim)
            || _cluster.Node(victim) is not { Disk.HasCorruptedRecords: true } node)
        {
            return true;
        }

        node.Restart();
        return Reach(
            () => !node.Disk.HasCorruptedRecords,
            _options.LivenessBound,
            () => $"{victim} still has corrupted records");
    }

    private bool RemoveSomebody()
    {
        if (_plan.Lasting?.Removed is not { } removed
            || Whole.FirstOrDefault(replica => replica != removed) is not { Zone: > 0 } driver)
        {
            return true;
        }

        var isAnswered = false;
        World.Adopt();
        _cluster.AskToChange(driver, [], [removed], ended =>
        {
            isAnswered = true;
            _cluster.Coverage[ended.Error is null ? "members changed" : "changes of members refused or taken back"]++;
        });
        return Reach(() => isAnswered, _options.LivenessBound, () => $"nobody says whether {removed} is removed");
    }

    private bool WriteEverywhere()
    {
        var missing = Whole.ToHashSet();
        string? refusal = null;
        foreach (var replica in Whole)
        {
            var client = LateClient([replica]);
            SendUntilDone(
                client, () => new Set($"fresh {replica}", Encoding.UTF8.GetBytes($"{client.Number}.{++_lateCommands}")),
                () => missing.Remove(replica), why => refusal = why);
        }

        return Reach(() => missing.Count == 0, _options.LivenessBound, () =>
            $"no write has succeeded at {string.Join(", ", missing.Order())} ({refusal})");
    }

    private bool ReadEverything()
    {
        var client = LateClient(Whole);
        var missing = _workload.Keys;
        string? refusal = null;
        for (var key = 0; key < _workload.Keys; key++)
        {
            var command = new Get($"k{key}") { Mode = _cluster.Protocol.Promises.ReadModes[0] };
            SendUntilDone(client, () => command, () => missing--, why => refusal = why);
        }

        return Reach(() => missing == 0, _options.LivenessBound, () => $"{missing} keys could not be read ({refusal})");
    }

    /// <summary>Each replica answers reads of every mode: what it lost under way must not hang the next ones.</summary>
    private bool ReadEverywhere()
    {
        var missing = new SortedSet<(ReplicaId Replica, ReadMode Mode)>();
        string? refusal = null;
        foreach (var replica in Whole)
        {
            var client = LateClient([replica]);
            foreach (var mode in _cluster.Protocol.Promises.ReadModes)
            {
                missing.Add((replica, mode));
                SendUntilDone(
                    client, () => new Get("k0") { Mode = mode }, () => missing.Remove((replica, mode)),
                    why => refusal = why);
            }
        }

        return Reach(() => missing.Count == 0, _options.LivenessBound, () =>
            $"no read has succeeded as "
            + $"{string.Join(", ", missing.Select(read => $"{read.Mode} at {read.Replica}"))} ({refusal})");
    }

    /// <summary>
    /// Sends what it is given, again after a pause, until it is done; why it was not goes to
    /// <paramref name="refused"/>.
    /// </summary>
    /// <param name="suffices">Which other replies count as done.</param>
    private void SendUntilDone(
        SimulatedClient client, Func<Command> command, Action done, Action<string> refused,
        Func<Reply, bool>? suffices = null) => client.Send(command(), reply =>
    {
        if (reply.Outcome == Outcome.Done || suffices?.Invoke(reply) == true)
        {
            done();
            return;
        }

        refused($"{reply.Outcome}: {reply.Error}");
        World.ScheduleOnce(s_pause, () => SendUntilDone(client, command, done, refused, suffices));
    });

    /// <summary>A client of the liveness phase.</summary>
    private SimulatedClient LateClient(IEnumerable<ReplicaId> replicas) => _cluster.AddClient(
        replicas, settings => settings with { Timeout = s_lateTimeout, ReadMode = ReadMode.Log });

    private bool Reach(Func<bool> goal, TimeSpan within, Func<string> missing)
    {
        Advance(goal, within);
        return !IsOver
            && (goal() || Fail($"{within.TotalSeconds:0} s of virtual time after all faults have ended, {missing()}"));
    }
}
