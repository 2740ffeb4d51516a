using System.Buffers;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>Replicas find by their hashes that one of them went astray, and find nothing where none did.</summary>
[Trait("Category", "medium")]
public sealed class HashTests
{
    private static readonly string[] Voters = ["1.1", "2.1", "3.1"];

    public static TheoryData<string> Ordering => CustomStateMachineTests.Ordering;

    /// <summary>
    /// Without those whose zones keep their objects to themselves: with one replica in a zone nobody holds the same.
    /// </summary>
    public static TheoryData<string> Sharing =>
        [.. ((IEnumerable<string>)Ordering).Where(name => !ProtocolList.Find(name).Promises.MovesObjects)];

    [Theory]
    [MemberData(nameof(Sharing))]
    [Trait("Category", "swarm")]
    public void A_single_diverging_write_is_detected(string algorithm)
    {
        using var files =
            new MachineCluster(algorithm, () => new PartedFiles(), third: () => new PartedFiles(padding: 1));
        files.Cluster.Tolerates = Tolerated.Everything;
        files.Do("put a 5");
        files.Wait(10);
        var isRepaired = ((IEnumerable<string>)RepairTests.Logs).Contains(algorithm);
        Assert.Equal(
            [ReplicaState.Running, ReplicaState.Running, isRepaired ? ReplicaState.Running : ReplicaState.Stopped],
            States(files));
        Assert.Matches(isRepaired ? "^none$" : @"^3\.1 in (object 'a'|the state[^,]*)$", files.Of("1.1", "differs"));
        Assert.Single(
            files.Errors, line => line.StartsWith("Replicas 1.1 and 3.1 differ in ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    public void A_diverging_write_is_detected_within_a_zone(string algorithm)
    {
        using var cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm),
                new ClusterOptions { Zones = 2, Nodes = 3, StateMachine = () => new PartedFiles() });
        cluster.Tolerates = Tolerated.Everything;
        cluster.Machines[new ReplicaId(1, 3)] = () => new PartedFiles(padding: 1);
        cluster.Start();
        cluster.AddClient().Execute(MachineCluster.Command("put a 5"));
        cluster.World.Run(static () => false, TimeSpan.FromSeconds(3));
        Assert.Equal("1.3 in object 'a'", cluster.StatusOf(new ReplicaId(1, 1))!.Find(KernelRoles.Machine, "differs"));
    }

    [Theory]
    [InlineData("paxos", false)]
    [InlineData("chain", true)]
    [InlineData("paxos_groups", true)]
    [InlineData("wpaxos", true)]
    [Trait("Category", "swarm")]
    public void It_is_found_while_clients_never_rest(string algorithm, bool isParted)
    {
        using var files = new MachineCluster(algorithm, () => Make(0), () => Make(1), "snapshot.every-slots = 40");
        files.Cluster.Tolerates = Tolerated.Everything;
        var (client, count) = (files.Client("1.1"), 0);
        Put();
        files.Wait(20);
        Assert.InRange(count, 100, int.MaxValue);
        Assert.Contains(files.Errors, IsFoundByFirst);
        Assert.All(files.Errors, line => Assert.Matches(@"3\.1.* differ in|^Replica 3\.1 has diverged", line));

        Files Make(int padding) => isParted ? new PartedFiles(padding) : new Files(padding);

        void Put() => client.Send(
            MachineCluster.Command($"put f{count % 7} {++count}"),
            _ => files.Cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(20), Put));
    }

    [Fact]
    public void A_nondeterministic_state_machine_fails_the_hash_check()
    {
        var made = 0;
        var report = SimulationRun.Run(ProtocolList.Find("paxos"), new RunOptions
        {
            Nodes = 1,
            Operations = 1000,
            StateMachine = () => new Salted(++made),
            Commands = static _ => "put a 5"u8.ToArray(),
            Plan = FaultPlan.Calm with { Settings = "state-machine.compare-interval = 10ms" },
        });
        Assert.Equal(SimulationRun.HashesAgree, report.Violation?.Check);
    }

    [Theory]
    [InlineData("wpaxos", "1.1")]
    public void A_replica_whose_object_differs_stays_stopped_and_the_others_serve(string algorithm, string id)
    {
        using var files = new MachineCluster(algorithm, () => new PartedFiles(), settings: GridOf(algorithm));
        files.Cluster.Tolerates = Tolerated.Everything;
        files.Restart(id, () => new PartedFiles(padding: 1));
        files.Do("put a 5");
        files.Wait(10);
        Assert.Contains("has diverged from a majority", files.Status(id).Reason, StringComparison.Ordinal);

        files.Restart(id, () => new PartedFiles());
        files.Wait(3);
        Assert.Equal(ReplicaState.Stopped, files.Status(id).State);
        Assert.NotEqual(Outcome.Done, files.Client(id).Execute(MachineCluster.Command("put a 6")).Outcome);
        Assert.Equal(Outcome.Done, files.Client("2.1").Execute(MachineCluster.Command("put a 7")).Outcome);
    }

    [Fact]
    public void Without_a_majority_for_any_state_no_replica_serves_until_the_state_machine_is_corrected()
    {
        var made = 0;
        using var files = new MachineCluster("paxos", () => new Salted(++made));
        files.Cluster.Tolerates = Tolerated.Everything;
        files.Do("put a 5");
        files.Wait(10);
        Assert.NotEqual(Outcome.Done, files.Client("1.1").Execute(MachineCluster.Command("put a 6")).Outcome);
        Assert.All(
            Voters, id => Assert.StartsWith("may have diverged", files.Status(id).Reason, StringComparison.Ordinal));

        Array.ForEach(Voters, id => files.Restart(id, () => new Files()));
        files.Wait(10);
        Assert.Equal(Outcome.Done, files.Client("1.1").Execute(MachineCluster.Command("put a 7")).Outcome);
    }

    [Fact]
    public void Two_replicas_that_differ_serve_nothing_until_the_third_decides()
    {
        using var files = new MachineCluster("paxos", () => new Files(), third: () => new Files(padding: 1));
        files.Cluster.Tolerates = Tolerated.Everything;
        files.Cluster.Node("2.1").Crash();
        files.Do("put a 5");
        files.Wait(10);
        Assert.NotEqual(Outcome.Done, files.Client("1.1", "3.1").Execute(MachineCluster.Command("put a 6")).Outcome);

        files.Restart("2.1", () => new Files());
        files.Wait(15);
        Assert.All(States(files), state => Assert.Equal(ReplicaState.Running, state));
        Assert.Equal("1", files.Of("3.1", "repairs"));
        Assert.Equal(Outcome.Done, files.Client("1.1").Execute(MachineCluster.Command("put a 7")).Outcome);
    }

    [Fact]
    public void Peers_that_differ_in_different_objects_do_not_outvote_a_replica()
    {
        ReplicaId[] voters = [.. Voters.Select(static id => ReplicaId.Parse(id))];
        HashMismatch[] mismatches = [In(voters[1], "a"), In(voters[2], "b")];
        var verdict = new MachineVerdict(voters[0], voters, mismatches, isPresent: static _ => true);
        Assert.Null(verdict.OpposingMajority());
        Assert.Null(verdict.OpenDispute());

        static HashMismatch In(ReplicaId peer, string name) =>
            new(peer, new StateHash(new HashPoint(IsObject: true, name, Number: 1, Digest: 1), Hash: 7));
    }

    [Fact]
    public void Versions_may_write_the_same_state_in_different_forms()
    {
        using var files = new MachineCluster("paxos", () => new NewFiles(), third: () => new Salted(1));
        files.Do("put a 5");
        files.Wait(5);
        Assert.Equal("0", files.Of("3.1", "compared"));
        Assert.NotEqual("0", files.Of("1.1", "compared"));
        Assert.Empty(files.Errors);
    }

    [Fact]
    public void A_snapshot_takes_the_state_machine_from_a_hash_that_is_under_way()
    {
        var machine = new PartedFiles();
        var state = new ReplicatedState(machine, new SessionLimits()) { PreemptibleReader = machine.BeginSnapshot() };
        using (state.BeginSnapshot())
        {
            Assert.True(state.IsCaptured);
        }

        Assert.False(state.IsCaptured || machine.IsFrozen);
    }

    [Fact]
    public void A_command_that_is_only_tried_leaves_no_hash()
    {
        var watch = new MachineMonitor(new PartedFiles(), TimeSpan.FromSeconds(1), 1, static () => TimeSpan.Zero);
        var objects = new ReplicatedObjects(new PartedFiles(), new SessionLimits(), watch);
        var tried = BatchWriter.Block(7, 1, [(1L, (ReadOnlyMemory<byte>)"put a 1"u8.ToArray())]);
        objects.TryForChanges([new ObjectKey("a")], tried, new ResultBlocks(1));
        objects.Execute(
            [new ObjectKey("b")], BatchWriter.Block(7, 1, [(2L, (ReadOnlyMemory<byte>)"put b 1"u8.ToArray())]), null);
        Assert.Equal("b", Assert.Single(watch.Hashes.Latest()).Point.Name);
    }

    [Fact]
    public void A_large_state_is_hashed_in_parts_or_not_at_all()
    {
        var machines = new List<Files>();
        using var parted =
            new MachineCluster(
                "paxos", () => Keep(machines, new PartedFiles()), third: () => new PartedFiles(padding: 1));
        parted.Cluster.Tolerates = Tolerated.Everything;
        using var whole = new MachineCluster("paxos", () => Keep(machines, new Files()));
        foreach (var files in new[] { parted, whole })
        {
            files.Do("put a 3000000");
            files.Do("put b 3000000");
            files.Wait(15);
        }

        Assert.Contains(parted.Errors, IsFoundByFirst);
        Assert.EndsWith("has more than 4194304 bytes and does not implement IPartedStateMachine",
            whole.Of("1.1", "hashing"), StringComparison.Ordinal);
        Assert.All(machines, machine => Assert.InRange(machine.WholeSnapshots, 0, machine is PartedFiles ? 0 : 2));
    }

    [Fact]
    public void Nothing_is_hashed_where_it_is_switched_off_and_the_store_has_no_such_role()
    {
        using var files =
            new MachineCluster("paxos", () => new Files(), () => new Files(1), "state-machine.compare-interval = 0");
        files.Do("put a 5");
        files.Wait(5);
        Assert.Equal("off 0", $"{files.Of("1.1", "hashing")} {files.Of("1.1", "compared")}");

        // A peer that was started with the wrong state machine is passed over.
        using var store = new MachineCluster("paxos", () => new KeyValueStore(), third: () => new Files());
        store.Wait(3);
        Assert.Null(store.Of("1.1", "version"));
        Assert.Empty(store.Errors);
    }

    private static bool IsFoundByFirst(string line) =>
        line.StartsWith("Replicas 1.1 and 3.1 differ in ", StringComparison.Ordinal);

    private static string GridOf(string algorithm) => algorithm == "wpaxos" ? "grid.fz = 1" : "";

    private static ReplicaState[] States(MachineCluster files) => [.. Voters.Select(id => files.Status(id).State)];

    private static Files Keep(List<Files> machines, Files machine)
    {
        machines.Add(machine);
        return machine;
    }

    /// <summary>Its answers are right; only its state tells.</summary>
    private sealed class Salted(int salt) : Files
    {
        public override void WriteSnapshot(IBufferWriter<byte> snapshot)
        {
            base.WriteSnapshot(snapshot);
            snapshot.Write(System.Text.Encoding.UTF8.GetBytes($"{salt}"));
        }
    }
}
