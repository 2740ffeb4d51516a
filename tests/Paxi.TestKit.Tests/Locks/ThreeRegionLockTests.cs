using System.Text;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.TestKit.Tests.Locks;

/// <summary>Three zones of three replicas. Round trips take 1 ms in a zone, and 60 to 140 ms between zones.</summary>
[Trait("Category", "swarm")]
public sealed class ThreeRegionLockTests(ITestOutputHelper output) : IDisposable
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(3);
    private static readonly KeyLock Keys = new("job");

    private readonly KeyLockCheck _check = new();
    private SimulatedCluster _cluster = null!;
    private LockBug? _bug;
    private int _acquisitions;

    private SimulatedWorld World => _cluster.World;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    public void Acquire_renew_and_release_stay_in_the_zone_that_uses_the_lock(string algorithm)
    {
        Start(algorithm, "grid.fz = 0");

        // Zone 1 is the upper zone of wankeeper, whose own objects stay with the broker.
        foreach (var zone in (int[])[2, 3])
        {
            var process = Process(zone);
            var until = World.Now + TimeSpan.FromSeconds(8);
            double[] times;
            do
            {
                LockHolder holder = null!;
                times =
                [
                    TimeToAcquire(process, out holder),
                    Time(done => holder.Renew(_ => done())),
                    Time(done => holder.Release(_ => done())),
                ];
                World.Advance(TimeSpan.FromMilliseconds(200));
            }
            while (World.Now < until);

            // A round is one round trip to the replica, one to its quorum, and a sync. An acquisition first reads
            // locally.
            output.WriteLine($"zone {zone}: acquire, renew, release in ms: {string.Join(", ", times)}");
            Assert.InRange(times[0], 0, 7);
            Assert.All(times[1..], time => Assert.InRange(time, 0, 4));
        }

        _cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_lock_under_a_zone_local_prefix_takes_five_local_round_trips(bool isCutOff)
    {
        Start("wpaxos", """grid.fz = 1, placement = [{ prefix = "job/", zones = [2], fz = 0 }]""", isNew: true);
        if (isCutOff)
        {
            _cluster.Network.Split(["2.1", "2.2", "2.3"], ["1.1", "1.2", "1.3", "3.1", "3.2", "3.3"]);
            World.Advance(TimeSpan.FromSeconds(3));
        }

        // The client's first request also opens its session.
        var time = TimeToAcquire(Process(2), out _);

        output.WriteLine($"acquire in ms: {time}");
        Assert.InRange(time, 0, 5.9);
        _cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    [InlineData("wankeeper")]
    public void Waiters_do_not_move_the_lock_even_if_one_request_would(string algorithm)
    {
        Start(algorithm, "steal.policy = immediate");
        var successors = 0;
        TimeToAcquire(Process(1), out var holder);
        World.Advance(TimeSpan.FromSeconds(0.5));
        var owner = Owner();
        foreach (var zone in (int[])[2, 2, 3, 3])
        {
            Acquire(Process(zone), held => held.Release(_ => successors++));
        }

        for (var second = 0; second < 7; second++)
        {
            Time(done => holder.Renew(_ => done()));
            World.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal((owner, 0, true), (Owner(), successors, holder.IsValid));
        }

        holder.Release(static _ => { });
        World.Run(() => successors == 4, TimeSpan.FromSeconds(10));
        Assert.Equal(4, successors);
        _cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("wpaxos", 1)]
    [InlineData("wpaxos", 3)]
    [InlineData("m2paxos", 2)]
    [InlineData("kpaxos", 2)]
    [InlineData("vpaxos", 2)]
    [InlineData("wankeeper", 2)]
    [InlineData("paxos_groups", 2)]
    [InlineData("epaxos", 2)]
    public void Users_that_acquire_again_at_once_do_not_shut_out_other_zones(string algorithm, int localUsers) =>
        Assert.Equal(2, DistantTurns(algorithm, localUsers));

    /// <summary>The limits are the one-way delay from the owner, and two local round trips.</summary>
    [Theory]
    [InlineData("1.3", 3)]
    [InlineData("2.1", 33)]
    public void Other_replicas_learn_of_a_release_without_the_announcement_delay(string replica, int milliseconds)
    {
        Start("wpaxos");
        TimeToAcquire(Process(1), out var holder);
        var reader = _cluster.AddClient([ReplicaId.Parse(replica)], zone: ReplicaId.Parse(replica).Zone);
        World.Advance(TimeSpan.FromSeconds(0.5));
        Assert.True(IsHeld());

        Time(done => holder.Release(_ => done()));
        World.Advance(TimeSpan.FromMilliseconds(milliseconds));
        Assert.False(IsHeld());

        bool IsHeld()
        {
            var read = (ConditionalResult)reader.Execute(Keys.ReadState(ReadMode.Any)).Store!;
            return LockRecord.Parse(KeyLock.Found(read)!.Value)!.IsHeld;
        }
    }

    [Fact]
    public void The_planted_bug_that_waiters_never_claim_a_turn_shuts_out_other_zones()
    {
        _bug = new LockBug
        {
            Command = command => command.Else is [Put { Key: "job/.lock/next" }] ? command with { Else = [] } : command,
        };
        Assert.NotEqual(2, DistantTurns("wpaxos", localUsers: 3));
    }

    /// <returns>How many of two distant waiters get the lock while local users keep acquiring it.</returns>
    private int DistantTurns(string algorithm, int localUsers)
    {
        Start(algorithm);
        var local = 0;
        for (var user = 0; user < localUsers; user++)
        {
            Repeat(Process(1));
        }

        World.Run(() => local >= 10, TimeSpan.FromSeconds(20));
        var waits = new List<double>();
        foreach (var zone in (int[])[2, 3])
        {
            var began = World.Now;
            Acquire(Process(zone), held => held.Release(_ => waits.Add((World.Now - began).TotalMilliseconds)));
        }

        World.Run(() => waits.Count == 2, TimeSpan.FromSeconds(5));
        output.WriteLine($"until the other zones have released, in ms: {string.Join(", ", waits)}");
        var turns = waits.Count;

        var before = local;
        World.Run(() => local > before, TimeSpan.FromSeconds(1.5));
        Assert.True(local > before);
        _cluster.ThrowIfFailed();
        return turns;

        void Repeat(LockProcess process) => Acquire(process, held => process.After(TimeSpan.FromMilliseconds(10), () =>
            held.Release(_ =>
            {
                local++;
                Repeat(process);
            })));
    }

    private void Start(string algorithm, string settings = "", bool isNew = false)
    {
        _cluster = new SimulatedCluster(ProtocolList.Find(algorithm), new ClusterOptions
        {
            Zones = 3,
            IsNew = isNew,
            Settings = settings,
            Network = new NetworkOptions
            {
                Delay = DelayDistribution.Zones(new[,] { { 0.5, 30, 70 }, { 30, 0.5, 50 }, { 70, 50, 0.5 } }),
            },
            Disk = new DiskOptions { WriteDelay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(0.1)) },
            MoreChecks = () => [_check],
        });
        _cluster.Start();
        World.Advance(TimeSpan.FromSeconds(3));
    }

    private LockProcess Process(int zone) =>
        new(World, _cluster.AddClient(_cluster.Replicas.OrderBy(replica => replica.Zone != zone), zone: zone),
            bug: _bug);

    private void Acquire(LockProcess process, Action<LockHolder> acquired)
    {
        var number = ++_acquisitions;
        var acquisition = new LockAcquisition(
            new LockView(Keys, process.Clock), World.Random.NextInt64(), TimeToLive, default, LockWait.UntilAcquired);
        process.Run(
            acquisition.Steps(),
            _ => acquired(new LockHolder(process, _check, number, acquisition.Tenure!, acquisition.RenewedAt)));
    }

    private double TimeToAcquire(LockProcess process, out LockHolder holder)
    {
        LockHolder acquired = null!;
        var time = Time(done => Acquire(process, held =>
        {
            acquired = held;
            done();
        }));
        holder = acquired;
        return time;
    }

    /// <summary>In virtual milliseconds.</summary>
    private double Time(Action<Action> operation)
    {
        var (began, isDone) = (World.Now, false);
        World.Adopt();
        operation(() => isDone = true);
        World.Run(() => isDone, TimeSpan.FromSeconds(20));
        Assert.True(isDone);
        return (World.Now - began).TotalMilliseconds;
    }

    private OwnerAnswer? Owner() =>
        _cluster.OwnerOf(ReplicaId.Parse("1.1"), new ObjectKey(Encoding.UTF8.GetBytes(Keys.State)));
}
