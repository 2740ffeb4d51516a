using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Simulation;

/// <summary>A fault family that was named either occurs or is refused.</summary>
public sealed class NamedFaultTests
{
    [Theory]
    [InlineData("primary-copy", "crash,members", "", "members needs membership changes, which primary-copy does not")]
    [InlineData("primary-copy", "lostdisk", "", "lostdisk needs membership changes")]
    [InlineData("primary-copy", "swarm,swap", "", "swap needs membership changes")]
    [InlineData("paxos", "swarm,placement", "", "placement needs placement rules, which paxos does not support")]
    [InlineData("dynamo", "leases", "", "leases needs leader reads")]
    [InlineData("wpaxos", "placement", "grid.rows = on", "placement cannot be combined with the setting grid.rows")]
    [InlineData("paxos", "members,degraded", "", "members cannot be combined with degraded")]
    [InlineData("paxos", "lostdisk,corrupt", "", "lostdisk can be combined with corrupt only in a cluster of at least")]
    public void The_command_and_the_TestKit_refuse_alike(string algorithm, string faults, string settings, string said)
    {
        var options = new SimulateOptions { Algorithm = algorithm, Faults = faults, Zones = 1, Settings = settings };
        using var output = new StringWriter();
        using var error = new StringWriter();

        var status = SimulateCommand.Run(options, TestProtocols.Find, output, error);
        var fault = Assert.Throws<ArgumentException>(
            () => SimulationRun.Run(TestProtocols.Find(algorithm), options.Run(seed: 1)));

        Assert.Equal((SimulateCommand.BadUsage, ""), (status, output.ToString()));
        Assert.StartsWith($"--faults {said}", fault.Message, StringComparison.Ordinal);
        Assert.Equal(fault.Message, error.ToString().TrimEnd());
    }

    [Fact]
    public void The_swarm_omits_what_does_not_apply()
    {
        var protocol = TestProtocols.Find("primary-copy");
        var options = new RunOptions { Faults = FaultChoice.Parse("swarm,large") };

        NamedFaults.Check(protocol, options);
        var used = Enumerable.Range(1, 20)
            .SelectMany(seed => SimulationRun.SamplePlan(protocol, options with { Seed = (ulong)seed }).Used).ToList();

        Assert.Contains("crash", used);
        Assert.DoesNotContain(FaultPlan.Members, used);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void A_pair_of_families_is_refused_exactly_if_no_plan_has_both(int nodes)
    {
        string[] families =
        [
            "suspend", "members", "lostdisk", "lasting", "swap", "corrupt", "olddisk", "degraded", "transfer", "leases",
        ];
        var protocol = TestProtocols.Find("paxos");
        foreach (var (first, second) in families.SelectMany((one, at) => families[..at].Select(other => (one, other))))
        {
            var options = new RunOptions { Zones = 1, Nodes = nodes, Faults = FaultChoice.Parse($"{first},{second}") };
            var hasBoth = Enumerable.Range(1, 20)
                .Select(seed => SimulationRun.SamplePlan(protocol, options with { Seed = (ulong)seed }))
                .Any(plan => Has(plan, first) && Has(plan, second));
            var isAccepted = Record.Exception(() => NamedFaults.Check(protocol, options)) is null;
            Assert.Equal((first, second, hasBoth), (first, second, isAccepted));
        }

        static bool Has(FaultPlan plan, string family) =>
            plan.Used.Contains(family) || (family == FaultPlan.Members && plan.Lasting?.Removed is not null);
    }
}
