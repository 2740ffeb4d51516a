using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.StoreRuns;

namespace Paxi.TestKit.Simulation;

/// <summary>Runs of <see cref="WorkloadKind.Store"/>.</summary>
public sealed partial class SimulationRun
{
    /// <summary>Null unless the run has revisions.</summary>
    private readonly StoreScene? _store;

    /// <summary>Null unless the run watches keys that have their own logs.</summary>
    private KeyWatchRun? _keyWatches;

    /// <summary>What a write has taken when all was well.</summary>
    private TimeSpan _writeTime;

    /// <exception cref="ArgumentException">
    /// The protocol has nothing of the workload; the message is one line.
    /// </exception>
    internal static void CheckWorkload(IProtocol protocol, RunOptions options)
    {
        if (options.Workload == WorkloadKind.Store && !protocol.Promises.Transactions)
        {
            throw new ArgumentException(
                $"--workload store needs a protocol with transactions, as paxos is; {protocol.Name} has none");
        }

        if (options.Workload == WorkloadKind.Scans && protocol.Promises is not { Transactions: true, OneLog: false })
        {
            throw new ArgumentException("--workload scans needs a protocol with transactions and no total order, "
                + $"such as wpaxos; {protocol.Name} is not one");
        }

        if (options.Workload == WorkloadKind.Locks && protocol.Promises is not { Transactions: true, OneLog: false })
        {
            throw new ArgumentException(
                "--workload locks needs a protocol with transactions and no total order, such as wpaxos; "
                + $"{protocol.Name} has {(protocol.Promises.OneLog ? "its locks in --workload store" : "no locks")}");
        }
    }

    private static bool HasRevisions(IProtocol protocol, RunOptions options) =>
        options.Workload == WorkloadKind.Store && protocol.Promises.OneLog;

    private StoreScene CheckStore(StoreMix mix)
    {
        var bounds = new StoreBounds(_cluster.Settings.GetByteSize("store.history-bytes")!.Value, LongestLife);
        var check = _cluster.StoreCheck = new StoreCheck(
            new StoreChoices(_cluster.Ledger.Reference), bounds, () => World.Now);
        var scene = new StoreScene(_workload, mix, _cluster, MayBegin);
        _cluster.Ledger.ExecutedFirst += check.Apply;
        _cluster.Checks.Add(check);
        _cluster.Checks.Add(scene.Locks);
        return scene;
    }

    /// <summary>
    /// As docs/store.md has it. Writes are done again, but no replica may have stepped in for one that ticked.
    /// </summary>
    private TimeSpan LongestLife(TimeSpan timeToLive) =>
        (timeToLive * (1 + (_cluster.Settings.GetLong("lease.max-drift") / 1e6))) + TimeSpan.FromSeconds(0.3 + 2)
        + (3.5 * _writeTime);

    /// <summary>
    /// Every replica has served, so the world is well. One more lease is abandoned with a key; all must end in time,
    /// and then each replica shows all keys and all the history.
    /// </summary>
    private bool LeasesEnd()
    {
        // Revisions cannot begin while a voter is silent.
        if (_cluster.StoreCheck is not { } check || !(check.State.HasBegun || _broken.IsEmpty))
        {
            return true;
        }

        var client = LateClient(Whole);
        var grant = new GrantLease(_store!.Mix.TimeToLive);
        if (!Serve([client], () => grant))
        {
            return false;
        }

        var grantedAt = World.Now;
        if (!Serve([client], LastKey))
        {
            return false;
        }

        (check.WellSince, _writeTime) = (World.Now, World.Now - grantedAt);
        Advance(
            () => check.State.Leases.IsEmpty,
            TimeSpan.FromTicks(Math.Max(0, (check.LastDue - World.Now).Ticks)) + Instant);
        check.CheckLeasesLeft();
        SimulatedClient[] readers = [.. Whole.Select(replica => LateClient([replica]))];
        return Serve(readers, () => new Scan(KeyRange.All))
            && Serve(readers, () => new ReadChanges([KeyRange.All], check.State.Oldest) { WantsPrevious = true });

        Put LastKey() =>
            new("abandoned", Encoding.UTF8.GetBytes("last")) { Lease = check.State.Leases.Keys.LastOrDefault() };
    }

    private void WatchKeys(KeyScene scene) => _keyWatches = _cluster.Protocol.Promises.WatchesKeys
        ? new KeyWatchRun(scene, [.. Known], _options.DistortWatch)
        : null;

    /// <summary>Every watcher ends at the newest revisions, and then hears of one more write of each key.</summary>
    private bool KeyWatchesCatchUp()
    {
        if (_keyWatches is not { } watches)
        {
            return true;
        }

        // Revisions cannot begin while a voter is silent.
        if (watches.HaveBegun || (_broken.IsEmpty
            && Reach(() => watches.HaveBegun, _options.LivenessBound, static () => "a watch has not begun")))
        {
            var client = LateClient(Whole);
            foreach (var writes in new[] { false, true })
            {
                watches.Ask(client, writes);
                Advance(() => watches.Lack() is null, _options.LivenessBound);
                if (watches.Lack() is { } lack)
                {
                    _cluster.Checks.Report(KeyWatchCheck.Title, KeyWatchCheck.Manual, lack);
                    break;
                }
            }
        }

        watches.Stop();
        return !IsOver;
    }

    private bool Serve(SimulatedClient[] clients, Func<Command> command)
    {
        var missing = clients.Length;
        string? refusal = null;
        foreach (var client in clients)
        {
            SendUntilDone(client, command, () => missing--, why => refusal = why);
        }

        return Reach(
            () => missing == 0, _options.LivenessBound, () => $"{StoreText.Of(command())} is not done ({refusal})");
    }

    private void CountStore()
    {
        if (_cluster.StoreCheck is { } check)
        {
            _cluster.Coverage["revisions"] += check.State.Revision;
            _cluster.Coverage["keys older than revisions"] += check.State.HasBegun ? check.State.At(1).Keys.Count : 0;
            _cluster.Coverage["leases that ran out"] += check.Expired;
            _cluster.Coverage["compactions by the bound"] += check.Trimmed;
        }
    }
}
