using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.TestKit.Tests.Locks;

/// <summary>Locks in single keys under the faults of the swarm.</summary>
[Trait("Category", "swarm")]
public sealed class LockRunTests(ITestOutputHelper output)
{
    private static readonly RunOptions Small =
        new() { Workload = WorkloadKind.Locks, Zones = 3, Nodes = 1, Operations = 40, Clients = 2 };

    private static readonly Dictionary<string, LockBug> Bugs = new()
    {
        ["a contender takes over too early"] = new() { ClockFactor = 1.5 },
        ["a renewal has no condition"] = new()
        {
            Command = command => command is { When: [_, _], Then: [Put put], Else: [Scan] } && Record(put).Write > 1
                ? command with { When = [] }
                : command,
        },
        ["an unknown outcome counts as success"] = new()
        {
            Reply = (command, reply) => reply.Outcome == Outcome.Unknown && command.Else is [Scan]
                ? new Reply { Outcome = Outcome.Done, Store = new ConditionalResult(true, []) }
                : reply,
        },
        ["a release deletes the key"] = new()
        {
            Command = command => command is { When: [_, _], Then: [Put put], Else: [] }
                ? command with { Then = [new DeleteRange(KeyRange.Of(put.Key))] }
                : command,
        },
        ["the guard only checks that the key exists"] = new()
        {
            Command = command => command is { When: [var guard], Then: [Put { WantsPrevious: true }] }
                ? command with { When = [new Condition(guard.Range, EntryField.Value, Relation.Greater)] }
                : command,
        },
        ["the leader is read from any replica"] = new()
        {
            Command = command => command.Mode == ReadMode.Log ? command with { Mode = ReadMode.Any } : command,
        },
    };

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    [InlineData("kpaxos")]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    [InlineData("paxos_groups")]
    [InlineData("epaxos")]
    public void Locks_keep_their_guarantees(string algorithm)
    {
        // Some runs take no lock from a dead holder, because the replicas expire it first. In paxos_groups a write can
        // be guarded only in runs that put both keys into one group. So it runs until all of these have happened.
        List<string> missing =
            ["locks taken", "locks taken from dead holders", "lock expiries", "guarded writes", "leaders read"];
        for (var seed = 1UL; seed <= 2 || (missing.Count > 0 && seed <= 20); seed++)
        {
            var report = Run(algorithm, Small with { Seed = seed });
            Assert.Null(report.Violation);
            missing.RemoveAll(what => report.Coverage[what] > 0);
        }

        Assert.Empty(missing);
    }

    [Theory]
    [InlineData("a contender takes over too early", KeyLockCheck.OneHolder)]
    [InlineData("a renewal has no condition", KeyLockCheck.OneHolder)]
    [InlineData("an unknown outcome counts as success", KeyLockCheck.OneHolder)]
    [InlineData("a release deletes the key", KeyLockCheck.FencesGrow)]
    [InlineData("the guard only checks that the key exists", KeyLockCheck.GuardedWrites)]
    [InlineData("the leader is read from any replica", KeyLockCheck.LeaderIsFound)]
    public void A_planted_bug_is_found(string bug, string check)
    {
        var found = Enumerable.Range(1, 200)
            .Select(seed => Run("wpaxos", Small with { Seed = (ulong)seed, LockBug = Bugs[bug] }))
            .FirstOrDefault(report => report.Violation?.Check == check);
        Assert.NotNull(found);
        output.WriteLine($"seed {found.Options.Seed}: {found.Violation}");
        Assert.Null(Run("wpaxos", found.Options with { LockBug = null }).Violation);
    }

    [Fact]
    public void A_seed_gives_the_same_run_twice() =>
        Assert.Equal(Run("wpaxos", Small).TraceHash, Run("wpaxos", Small).TraceHash);

    [Theory]
    [InlineData("paxos", "paxos has its locks in --workload store")]
    [InlineData("abd", "abd has no locks")]
    public void Other_protocols_are_refused(string algorithm, string reason) =>
        Assert.EndsWith(reason, Assert.Throws<ArgumentException>(() => Run(algorithm, Small)).Message);

    private static LockRecord Record(Put put) => LockRecord.Parse(put.Value)!;

    private static RunReport Run(string algorithm, RunOptions options) =>
        SimulationRun.Run(ProtocolList.Find(algorithm), options);
}
