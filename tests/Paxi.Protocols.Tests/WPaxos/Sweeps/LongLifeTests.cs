using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;
using Put = Paxi.Actors.Store.Put;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// A constant set of keys lives through many days, each shortened to half a second. Every day, a new process in each
/// zone overwrites that zone's keys, changes two in a transaction, and writes one under a lock. One client runs for the
/// whole time, and occasionally makes a transaction across zones. A replica is replaced at half time.
/// </summary>
[Trait("Category", "swarm")]
public sealed class LongLifeTests(ITestOutputHelper output) : SweepScenario
{
    private const int KeysPerZone = 3;

    /// <summary>The size of a session's record in a key.</summary>
    private const int SessionBytes = 15;

    private static readonly int[] s_zones = [1, 2, 3];

    [Fact]
    public void The_store_is_as_small_and_as_local_at_the_end_as_at_half_time() => Live(days: 48);

    [ExtendedFact]
    public void The_store_is_as_small_and_as_local_after_a_year_as_at_half_time() => Live(days: 360);

    [Fact]
    public void Keys_whose_owner_restarts_after_a_transaction_stay_in_its_zone()
    {
        Start(nodes: 3);
        var keys = Enumerable.Range(0, 40).Select(static index => KeyOf(1, index)).ToArray();
        Done(Cluster.ClientAt("1.1").Execute(new Transact([.. keys.Select(key => new Set(key, Padded()))])));
        Pass(0.3);

        Cluster.Node("1.1").Restart();
        Pass(15);

        Assert.Equal(0, Figure("3.3", WPaxosRoles.Learner, "receipts"));
        Assert.All(keys, key => Assert.Equal(1, (int?)Cluster.LeaderOf(key)?.Zone));
    }

    private static string KeyOf(int zone, int index) => $"zone{zone}/{index}";

    private void Live(int days)
    {
        Start("sessions.result-retention = 100ms, sessions.retire-bytes = 0, store.quota = 1m", nodes: 3);
        var service = Cluster.ClientAt("1.1");
        var half = Run(service, days / 2);
        Replace(new ReplicaId(2, 1));
        Assert.Equal(half.LocalKeys, CountLocalKeys());
        var end = Run(service, days / 2);

        output.WriteLine($"half time: {half}; end: {end}; {Sweeps} sweeps");
        Assert.Equal((half.Keys, half.LocalKeys), (end.Keys, end.LocalKeys));
        Assert.Equal(s_zones.Length * KeysPerZone, end.LocalKeys);

        // The keys trim on different days, so the peaks may differ by one day's sessions.
        Assert.InRange(end.PeakBytes, 1, half.PeakBytes + (half.Keys * SessionBytes));
    }

    private Figures Run(SimulatedClient service, int days)
    {
        var sizes = new List<long>();
        for (var day = 0; day < days; day++)
        {
            Array.ForEach(s_zones, zone => RunJob(Cluster.ClientAt($"{zone}.1"), zone));
            if (day % 12 == 0)
            {
                Done(service.Execute(new Transact([new Set(KeyOf(1, 0), Padded()), new Set(KeyOf(3, 0), Padded())])));
            }

            Pass(0.5);
            sizes.Add(Figure("3.3", KernelRoles.Gateway, "quota_used"));
        }

        return new Figures(Figure("3.3", WPaxosRoles.Learner, "objects"), sizes.Max(), CountLocalKeys());
    }

    private void RunJob(SimulatedClient job, int zone)
    {
        for (var index = 0; index < KeysPerZone; index++)
        {
            Done(job.Execute(new Set(KeyOf(zone, index), Padded())));
        }

        Done(job.Execute(new Transact([new Set(KeyOf(zone, 0), Padded()), new Set(KeyOf(zone, 1), Padded())])));

        var keys = new KeyLock($"zone{zone}/job");
        var clock = new LockClock(() => Cluster.World.NowTicks, () => Cluster.Node("1.1").System.Now);
        var acquisition = new LockAcquisition(
            new LockView(keys, clock), job.Number, TimeSpan.FromSeconds(10), default, LockWait.NeverIgnoringClaims);
        foreach (var step in acquisition.Steps())
        {
            step.Commands.Select(command => Done(job.Execute(command))).ToArray().CopyTo(step.Replies, 0);
        }

        var held = Assert.IsType<LockTenure>(acquisition.Tenure).First;
        Succeed(new Conditional([keys.IsHeld(held)], [new Put(KeyOf(zone, 2), Padded())], []));
        Succeed(keys.Release(held));

        void Succeed(Conditional command) =>
            Assert.True(Assert.IsType<ConditionalResult>(Done(job.Execute(command)).Store).Succeeded);
    }

    private void Replace(ReplicaId replica)
    {
        Cluster.Node(replica).Crash();
        Cluster.Node(replica).Disk.Wipe();
        Cluster.Checks.LostDisk(replica);
        Cluster.Joining.Add(replica);
        Cluster.Node(replica).Start();
        Until(() => !Cluster.Epochs.Newest.Members.Contains(replica));
        Until(() => Cluster.Epochs.Newest is { IsJoint: false } epoch && epoch.Voters.Contains(replica));
        Pass(2);
    }

    private int CountLocalKeys() => s_zones.Sum(zone => Enumerable.Range(0, KeysPerZone)
        .Count(index => Cluster.LeaderOf(KeyOf(zone, index))?.Zone == zone));

    private byte[] Padded() => Encoding.ASCII.GetBytes(Encoding.ASCII.GetString(Value()).PadLeft(8, '0'));

    private sealed record Figures(long Keys, long PeakBytes, int LocalKeys);
}
