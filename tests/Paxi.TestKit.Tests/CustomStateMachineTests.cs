using System.Buffers;
using System.Text;
using Banking;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Protocols;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests;

/// <summary>
/// A state machine of one's own in the simulator: a right one passes, and each kind of wrong one is caught.
/// </summary>
[Trait("Category", "medium")]
public sealed class CustomStateMachineTests
{
    private const int Seeds = 3;

    private static readonly string[] Accounts = ["ann", "bob", "cy", "di"];

    public static TheoryData<string> Ordering => [.. ProtocolList.All
        .Where(protocol => protocol.Promises is { Linearizable: true, Order: not Actors.Replicas.CommandOrder.None })
        .Select(protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Ordering))]
    [Trait("Category", "swarm")]
    public void A_correct_state_machine_passes(string algorithm) => AssertPasses(algorithm, () => new Bank());

    [Theory]
    [InlineData("paxos")]
    [InlineData("chain")]
    [InlineData("epaxos")]
    [InlineData("sdpaxos")]
    [InlineData("raft")]
    [Trait("Category", "swarm")]
    public void A_correct_state_machine_without_objects_passes(string algorithm) =>
        AssertPasses(algorithm, () => new Whole());

    [Fact]
    public void A_state_machine_that_eventually_refuses_every_command_passes()
    {
        var options = Options(() => new Bank()) with { Commands = _ => "transfer ann shop 10"u8.ToArray() };
        Assert.Null(SimulationRun.Run(ProtocolList.Find("paxos"), options).Violation);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("epaxos")]
    [Trait("Category", "swarm")]
    public void A_state_machine_that_adapts_to_per_object_order_passes(string algorithm) =>
        AssertPasses(algorithm, () => new Told());

    [Fact]
    public void A_broken_invariant_is_named_with_its_command()
    {
        var options =
            Options(() => new Bank()) with { Invariant = state => Balance(state, "ann") > 20 ? null : "ann is poor" };
        var violation = SimulationRun.Run(ProtocolList.Find("paxos"), options).Violation;
        Assert.Equal("invariant", violation?.Check);
        Assert.Matches(@"^after 'transfer ann \w+ \d+': ann is poor$", violation!.Message);
    }

    [Fact]
    public void One_whose_answers_depend_on_more_than_its_commands_is_caught()
    {
        var made = 0;
        Assert.Equal("answers of the state machine", FirstViolation(() => new Signing(++made)).Check);
    }

    [Fact]
    public void One_whose_snapshot_forgets_is_caught() =>
        Assert.NotEqual(SimulationRun.RolesFail, FirstViolation(() => new Forgetting()).Check);

    [Theory]
    [InlineData("wpaxos", "Whole does not implement IObjectStateMachine")]
    [InlineData("abd", "does not guarantee an order")]
    public void A_protocol_that_cannot_take_it_says_so(string algorithm, string reason) => Assert.Contains(
        reason,
        Assert.Throws<ArgumentException>(
            () => SimulationRun.Run(ProtocolList.Find(algorithm), Options(() => new Whole()))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void It_needs_its_commands() => Assert.Throws<ArgumentException>(
        () => SimulationRun.Run(ProtocolList.Find("paxos"), new RunOptions { StateMachine = () => new Bank() }));

    [Fact]
    public void Single_commands_raise_no_alarm()
    {
        using var cluster =
            new SimulatedCluster(ProtocolList.Find("paxos"), new ClusterOptions { StateMachine = () => new Bank() });
        cluster.Start();
        var client = cluster.AddClient();
        var transfer = new Invoke("transfer ann bob 60"u8.ToArray(), IsReadOnly: false);
        Assert.Equal("40"u8, client.Execute(transfer).Value!.Value.Span);
        Assert.Equal("invalid: ann has only 40", client.Execute(transfer).Error);
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData(Outcome.Failed, true, "more often than it was sent, not counting the attempts that failed")]
    [InlineData(Outcome.Done, false, "no replica has executed it")]
    public void An_outcome_that_is_not_true_is_caught(Outcome told, bool takesEffect, string message)
    {
        var (check, suite) = NewCheck();
        var body = "transfer ann bob 1"u8.ToArray();
        var end = check.Begin(body, isAnswerChecked: true);
        if (takesEffect)
        {
            check.Apply(BatchView.DigestOf(body), body);
        }

        end(new Reply { Outcome = told, Value = "99"u8.ToArray() });
        Assert.Contains(message, suite.Violation?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_may_miss_only_what_takes_effect_after_it_began(bool beginsFirst)
    {
        var (check, suite) = NewCheck();
        var (write, read) = ("transfer ann bob 1"u8.ToArray(), "balance ann"u8.ToArray());
        var end = beginsFirst ? check.Begin(read, isAnswerChecked: true) : null;
        check.Begin(write, isAnswerChecked: true);
        check.Apply(BatchView.DigestOf(write), write);
        end ??= check.Begin(read, isAnswerChecked: true);
        end(new Reply { Outcome = Outcome.Done, Value = "100"u8.ToArray() });
        Assert.Equal(beginsFirst, suite.Violation is null);
    }

    private static (CustomMachineCheck, CheckSuite) NewCheck()
    {
        var check = new CustomMachineCheck(new Bank(), null);
        return (check, new CheckSuite([check], () => TimeSpan.Zero));
    }

    private static void AssertPasses(string algorithm, Func<IStateMachine> machine)
    {
        var done = 0L;
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), Options(machine) with { Seed = seed });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            done += report.Coverage["operations done"];
        }

        Assert.InRange(done, 50, long.MaxValue);
    }

    private static Violation FirstViolation(Func<IStateMachine> machine) => Enumerable.Range(1, 20)
        .Select(seed =>
            SimulationRun.Run(ProtocolList.Find("paxos"), Options(machine) with { Seed = (ulong)seed }).Violation)
        .OfType<Violation>().First();

    private static RunOptions Options(Func<IStateMachine> machine) => new()
    {
        Zones = 3,
        Nodes = 1,
        Operations = 200,
        Clients = 6,
        StateMachine = machine,
        Commands = random => Encoding.UTF8.GetBytes(random.Next(3) == 0
            ? $"balance {Accounts[random.Next(4)]}"
            : $"transfer {Accounts[random.Next(4)]} {Accounts[random.Next(4)]} {random.Next(1, 80)}"),
        Invariant = state => state is Bank { Surplus: not 0 } ? "money was made or lost" : null,
    };

    private static int Balance(IStateMachine state, string account)
    {
        var result = new ArrayBufferWriter<byte>();
        state.Execute(Encoding.UTF8.GetBytes($"balance {account}"), result);
        return int.Parse(result.WrittenSpan, provider: null);
    }

    /// <summary>The bank, without its objects.</summary>
    private class Whole : IStateMachine
    {
        protected Bank Bank { get; } = new();

        public virtual void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
            Bank.Execute(command, result);

        public bool IsReadOnly(ReadOnlySpan<byte> command) => Bank.IsReadOnly(command);

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => Bank.Conflicts(left, right);

        public virtual void WriteSnapshot(IBufferWriter<byte> snapshot) => Bank.WriteSnapshot(snapshot);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => Bank.ReadSnapshot(snapshot);
    }

    /// <summary>Takes no command unless it was told.</summary>
    private sealed class Told : Whole, IObjectStateMachine
    {
        private bool _isTold;

        public void OrderEachObject() => _isTold = true;

        public override void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
            base.Execute(_isTold ? command : default, result);

        public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) =>
            Bank.ListObjects(command, objects);

        public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => Bank.WriteObject(key, state);

        public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => Bank.ReadObject(key, state);
    }

    private sealed class Signing(int number) : Whole
    {
        public override void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            base.Execute(command, result);
            result.Write([(byte)number]);
        }
    }

    private sealed class Forgetting : Whole
    {
        public override void WriteSnapshot(IBufferWriter<byte> snapshot)
        {
        }
    }
}
