using System.Buffers;
using System.Text;
using Banking;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Versioning;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>A rolling upgrade of a state machine: no replica executes what another refuses.</summary>
[Trait("Category", "medium")]
public sealed class VersionTests
{
    private const string FromPeer = "has executed";
    private const string Lacks = "Failed: refused: the command needs version 2 of the state machine, and replica 3.1 ";

    public static TheoryData<string> Ordering => CustomStateMachineTests.Ordering;

    [Theory]
    [MemberData(nameof(Ordering))]
    public void A_command_is_refused_until_every_voter_has_its_version(string algorithm)
    {
        var settings = algorithm == "paxos_groups" ? "groups = 1" : "";
        using var bank = new MachineCluster(algorithm, () => new Bank(), third: () => new Bank(version: 1), settings);
        Assert.Equal("70", bank.Do("transfer ann bob 30"));
        Assert.Equal(Lacks + "has 1", bank.Do("sweep ann bob"));
        Assert.Equal(Lacks + "has 1", bank.Do("sweep ann bob", at: "2.1"));
        Assert.Equal(
            "Failed: refused: version 1 of the state machine on replica 3.1 says: the bank has no such command",
            bank.Do("sweep ann bob", at: "3.1"));
        Assert.Equal("70", bank.Do("balance ann"));

        bank.Restart("3.1", () => new Bank());
        bank.Wait(3);
        Assert.Equal("0", bank.Do("sweep ann bob"));
        Assert.Equal("0", bank.Do("sweep bob cy", at: "3.1"));
        Assert.Equal("300", bank.Do("balance cy", at: "2.1"));
        bank.Cluster.ThrowIfFailed();
    }

    [Theory]
    [MemberData(nameof(Ordering))]
    [Trait("Category", "swarm")]
    public void Under_faults_replicas_never_diverge(string algorithm)
    {
        string[] accounts = ["ann", "bob", "cy"];
        for (var seed = 1UL; seed <= 2; seed++)
        {
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), new RunOptions
            {
                Seed = seed,
                Nodes = 1,
                Operations = 150,
                Clients = 6,
                StateMachine = () => new Bank(),
                UpgradeFrom = () => new Bank(version: 1),
                Commands = random => Encoding.UTF8.GetBytes(random.Next(2) == 0
                    ? $"sweep {accounts[random.Next(3)]} {accounts[random.Next(3)]}"
                    : $"transfer {accounts[random.Next(3)]} {accounts[random.Next(3)]} {random.Next(1, 80)}"),
            });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            Assert.Equal(3, report.Coverage["replicas upgraded"]);
        }
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_replica_that_is_removed_before_its_upgrade_may_stop_until_then()
    {
        string[] accounts = ["ann", "bob", "cy", "di"];
        var epochs = 0L;
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var report = SimulationRun.Run(ProtocolList.Find("paxos"), new RunOptions
            {
                Seed = seed,
                Nodes = 1,
                Operations = 250,
                Clients = 6,
                StateMachine = () => new Bank(),
                UpgradeFrom = () => new Bank(version: 1),
                Commands = random => Encoding.UTF8.GetBytes(random.Next(3) switch
                {
                    0 => $"sweep {accounts[random.Next(4)]} {accounts[random.Next(4)]}",
                    1 => $"balance {accounts[random.Next(4)]}",
                    _ => $"transfer {accounts[random.Next(4)]} {accounts[random.Next(4)]} {random.Next(1, 80)}",
                }),
            });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            epochs += report.Coverage["epochs"];
        }

        Assert.NotEqual(0, epochs);
    }

    [Fact]
    public void A_voter_that_is_down_holds_up_only_a_version_that_was_never_used()
    {
        using var bank = new MachineCluster("paxos", () => new Bank());
        RestartWithoutThird();
        Assert.StartsWith(Lacks + "has not told its version", bank.Do("sweep ann bob"), StringComparison.Ordinal);

        bank.Cluster.Start();
        bank.Wait(1);
        Assert.Equal("0", bank.Do("sweep ann bob"));
        RestartWithoutThird();
        Assert.Equal("0", bank.Do("sweep bob cy"));
        bank.Cluster.ThrowIfFailed();

        void RestartWithoutThird()
        {
            bank.Cluster.Node("3.1").Crash();
            bank.Cluster.Node("1.1").Restart();
            bank.Cluster.Node("2.1").Restart();
            bank.Wait(3);
        }
    }

    [Theory]
    [InlineData(2, "0")]
    [InlineData(1, Lacks + "has not told its version")]
    public void A_new_cluster_needs_only_a_quorum_for_the_version_that_all_voters_began_with(int third, string reply)
    {
        using var bank = new MachineCluster("paxos", () => new Bank(), () => new Bank(version: third), isNew: true);
        bank.Wait(3);
        bank.Cluster.Node("3.1").Crash();
        bank.Cluster.Node("1.1").Restart();
        bank.Cluster.Node("2.1").Restart();
        bank.Wait(3);

        Assert.StartsWith(reply, bank.Do("sweep ann bob"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_that_comes_with_the_start_waits_for_the_versions()
    {
        using var bank = new MachineCluster("wpaxos", () => new Bank());
        Assert.Equal("0", bank.Do("sweep ann bob"));
    }

    [Fact]
    public void Until_a_version_is_used_a_replica_may_go_back()
    {
        using var bank = new MachineCluster("paxos", () => new Bank());
        Assert.Equal("70", bank.Do("transfer ann bob 30"));
        bank.Restart("3.1", () => new Bank(version: 1));
        bank.Wait(3);
        Assert.Equal("40", bank.Do("transfer ann bob 30", at: "3.1"));
        Assert.Equal(Lacks + "has 1", bank.Do("sweep ann bob"));
        bank.Cluster.ThrowIfFailed();
    }

    /// <summary>An earlier version cannot tell such a read in its log from a write.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("epaxos")]
    public void After_a_new_read_a_replica_goes_back_unless_the_version_is_said_to_be_in_use(string algorithm)
    {
        using var files = new MachineCluster(algorithm, () => new NewFiles());
        files.Cluster.Tolerates = Tolerated.LoggedErrors;
        Assert.Equal("0",
            MachineCluster.Show(files.Client("1.1").Execute(new Invoke("size new"u8.ToArray(), IsReadOnly: true))));
        files.Wait(1);
        var inUse = files.Of("3.1", "version_in_use");
        files.Restart("3.1", () => new PartedFiles());
        files.Wait(3);
        Assert.Equal(inUse == "1" ? ReplicaState.Running : ReplicaState.Failed, files.Status("3.1").State);
    }

    [Theory]
    [InlineData("paxos", "", "a command in the log")]
    [InlineData("paxos", "snapshot { every-slots = 2, retain-slots = 1 }", "a snapshot")]
    [InlineData("epaxos", "", "a command in the log")]
    [InlineData("paxos_groups", "", "a command in the log")]
    [InlineData("wpaxos", "", "a command in the log")]
    [InlineData("m2paxos", "", FromPeer)]
    [InlineData("vpaxos", "", "")]
    public void A_replica_that_goes_back_later_stops_and_says_why(string algorithm, string settings, string found)
    {
        using var files = new MachineCluster(algorithm, () => new NewFiles(), settings: settings);
        files.Cluster.Tolerates = Tolerated.LoggedErrors;
        for (var count = 0; count < 5; count++)
        {
            Assert.Equal("1", files.Do("touch a", at: "3.1"));
        }

        // A replica that restarts at once has not stored the commands as executed, and gets a peer's state.
        if (found != FromPeer)
        {
            files.Wait(1);
            files.Cluster.Node("1.1").Crash();
            files.Cluster.Node("2.1").Crash();
        }

        files.Restart("3.1", () => new PartedFiles());
        files.Wait(1);
        Assert.Equal(ReplicaState.Failed, files.Status("3.1").State);
        Assert.EndsWith(
            $"{found} needs version 2 of the state machine, and this replica has 1; start it with version 2 or later",
            files.Status("3.1").Reason, StringComparison.Ordinal);

        files.Restart("3.1", () => new NewFiles());
        files.Cluster.Start();
        Assert.Equal("1", files.Do("size a", at: "3.1"));
        files.Cluster.Checks.ThrowIfViolated();
    }

    [Fact]
    public void An_old_replica_that_joins_holds_up_a_new_version_and_stops_at_one_that_is_used()
    {
        using var bank = new MachineCluster("paxos", () => new Bank());
        bank.Cluster.Tolerates = Tolerated.LoggedErrors;
        var (first, spare) = (ReplicaId.Parse("1.1"), ReplicaId.Parse("4.1"));
        bank.Restart("4.1", () => new Bank(version: 1));
        bank.Wait(3);
        bank.Cluster.ChangeMembers(first, [spare], []);
        bank.Wait(5);
        Assert.EndsWith("replica 4.1 has 1", bank.Do("sweep ann bob"), StringComparison.Ordinal);

        bank.Cluster.ChangeMembers(first, [], [spare]);
        bank.Wait(5);
        Assert.Equal("0", bank.Do("sweep ann bob"));
        bank.Wait(3);
        Assert.Contains("has executed needs version 2", bank.Status("4.1").Reason, StringComparison.Ordinal);
        bank.Cluster.Checks.ThrowIfViolated();
    }

    /// <summary>
    /// The old one has no versions, so it cannot tell the command from others: it lets it in, or passes it on.
    /// </summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("epaxos")]
    [InlineData("sdpaxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public void A_new_command_sent_through_an_unversioned_replica_never_takes_effect(string algorithm)
    {
        using var files = new MachineCluster(algorithm, () => new NewFiles(), third: () => new PartedFiles());
        Assert.Equal("5", files.Do("put a 5"));
        Assert.StartsWith("Failed:", files.Do("touch a", at: "3.1"), StringComparison.Ordinal);
        Assert.Equal(Lacks + "has 1", files.Do("touch a"));
        files.Wait(1);
        files.Restart("3.1", () => new NewFiles());
        files.Wait(3);
        Assert.Equal("5", files.Do("size a", at: "3.1"));
        Assert.Equal("5", files.Do("size a"));
        files.Cluster.ThrowIfFailed();
    }

    [Fact]
    public void A_refusal_of_a_second_copy_is_no_failure()
    {
        using var bank = new MachineCluster("paxos", () => new Bank(), third: () => new Bank(version: 1));
        var client = bank.Client("2.1", "1.1");
        Assert.Equal(Outcome.Done, client.Execute(MachineCluster.Command("transfer ann bob 1")).Outcome);

        // Whoever was asked may have taken the first copy before it fell silent.
        Reply? reply = null;
        bank.Cluster.Node("1.1").Pause();
        bank.Cluster.Node("2.1").Pause();
        client.Send(MachineCluster.Command("sweep ann bob"), answer => reply = answer);
        bank.Wait(2);
        bank.Cluster.Node("1.1").Resume();
        bank.Wait(2);
        Assert.StartsWith("Unknown: one attempt was refused", MachineCluster.Show(reply!), StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_cannot_stamp_a_command_itself()
    {
        using var files = new MachineCluster("paxos", () => new Files());
        var reply = files.Client("1.1").Execute(new Invoke(VersionStamp.Put(9, "put a 1"u8), IsReadOnly: false));
        Assert.Equal("refused: the command begins with bytes that Paxi keeps for itself", reply.Error);
        Assert.Equal("0", files.Do("size a"));
        files.Cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("abd")]
    [InlineData("dynamo")]
    public void Protocols_without_an_order_keep_to_versions_too(string algorithm)
    {
        using var store = new MachineCluster(algorithm, () => new Register(2), third: () => new Register(1));
        Assert.Equal(Lacks + "has 1", store.Do("2new"));
        store.Restart("3.1", () => new Register(2));
        store.Wait(3);
        Assert.Equal("ok", store.Do("2new"));
        store.Wait(1);
        Assert.Equal(
            "2new", MachineCluster.Show(store.Client("3.1").Execute(new Invoke("1"u8.ToArray(), IsReadOnly: true))));
    }

    [Fact]
    public void An_object_and_a_snapshot_carry_the_version_that_they_need()
    {
        var (key, limits) = (new ObjectKey("a"), new SessionLimits { OpensByUse = true });
        var touch = BatchWriter.Block(7, 1, [(1L, (ReadOnlyMemory<byte>)VersionStamp.Put(2, "touch a"u8))]);
        var (objects, state, written) = (Objects(new NewFiles()), State(new NewFiles()), new WireWriter());
        objects.Execute([key], touch, null);
        objects.WriteObject(key, written);
        state.Execute(touch, wantsResults: false);

        Assert.Throws<OutdatedMachineException>(
            () => Objects(new PartedFiles()).ReadObject(key, written.WrittenMemory));
        Assert.Throws<OutdatedMachineException>(() => State(new Files()).Restore(state.Snapshot()));

        // Who has read it passes the version on.
        var (nextObjects, nextState, again) = (Objects(new NewFiles()), State(new NewFiles()), new WireWriter());
        nextObjects.ReadObject(key, written.WrittenMemory);
        nextObjects.WriteObject(key, again);
        Assert.Equal(written.ToArray(), again.ToArray());
        using var target = nextState.BeginRestore();
        Array.ForEach(state.Snapshot().ToArray(), one => target.Add(new[] { one }));
        target.Complete();
        Assert.Equal(state.Snapshot().ToArray(), nextState.Snapshot().ToArray());

        ReplicatedObjects Objects(IStateMachine machine) =>
            new((IObjectStateMachine)Wrap(machine), limits, Watch(machine));

        ReplicatedState State(IStateMachine machine) => new(Wrap(machine), limits, Watch(machine));

        static IStateMachine Wrap(IStateMachine machine) => VersionedMachine.WrapIfVersioned(machine, Watch(machine));

        static MachineMonitor Watch(IStateMachine machine) =>
            new(machine, TimeSpan.Zero, 1, static () => TimeSpan.Zero);
    }

    /// <summary>
    /// One object. A command begins with the digit of its version; that alone reads, and anything longer is the new
    /// value.
    /// </summary>
    private sealed class Register(int version) : IObjectStateMachine, IVersionedStateMachine
    {
        private byte[] _value = [];

        public int Version => version;

        public int VersionOf(ReadOnlySpan<byte> command) => command[0] - '0';

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            _value = IsReadOnly(command) ? _value : command.ToArray();
            WriteSnapshot(result);
        }

        public bool TryOverwrite(ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
            Encoding.UTF8.GetBytes("ok", result) > 0;

        public bool IsReadOnly(ReadOnlySpan<byte> command) => command.Length == 1;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

        public void WriteSnapshot(IBufferWriter<byte> snapshot) => snapshot.Write(_value);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => _value = snapshot.ToArray();

        public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) =>
            objects.Add(new ObjectKey("the one"));

        public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => WriteSnapshot(state);

        public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => ReadSnapshot(state);
    }
}
