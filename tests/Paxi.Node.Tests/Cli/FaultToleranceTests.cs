using System.Collections.Immutable;
using System.Net;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Node.UnversionedApi;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>What <c>status</c>, <c>leave</c> and <c>remove</c> say about failures and settings.</summary>
[Trait("Category", "medium")]
public sealed class FaultToleranceTests : CommandLineSpec
{
    private const string Fz1 = "algorithm = wpaxos, grid.fz = 1";
    private const string Fz2 = "algorithm = wpaxos, grid.fz = 2";

    private readonly Dictionary<string, string> _overrides = [];
    private readonly Dictionary<string, string> _releases = [];
    private Placement? _placement;
    private string? _stopped;

    /// <summary>The links that are cut, as in <c>1.1-3.1</c>.</summary>
    private string[] _cut = [];

    [Theory]
    [InlineData("", 1, 1, "none.\n")]
    [InlineData("", 1, 3, "any 1 voter, but not a whole zone.\n")]
    [InlineData("", 3, 3, "any 1 zone, or any 4 voters.\n")]
    [InlineData("", 5, 3, "any 2 zones, or any 3 voters at least.\n")]
    [InlineData("quorum { q1 = 4, q2 = 2 }", 1, 5, "any 1 voter, but")]
    [InlineData("algorithm = wpaxos", 2, 1, "none.\n")]
    [InlineData("algorithm = wpaxos", 3, 1, "none. To survive a zone's failure, put grid.fz = 1")]
    [InlineData("algorithm = wpaxos", 3, 3, "any 1 voter, but not a whole zone. To survive")]
    [InlineData(Fz1, 3, 3, "any 1 zone, or any 3 voters.\n")]
    public async Task Status_says_which_failures_the_cluster_survives(string paxi, int zones, int nodes, string text)
    {
        Run(paxi, zones, nodes);

        await ExpectInStatusAsync($"Fault tolerance: {text}");
    }

    [Fact]
    public async Task A_missing_voter_and_each_rule_count()
    {
        _placement = new Placement(1, null, [new PlacementRule("ca/", [1], 0)]);
        _stopped = "1.3";
        Run(Fz1, 3, 3);

        await ExpectInStatusAsync("Remaining fault tolerance for keys under \"ca/\": none.");
        Assert.Equal(
            """[{"prefix":"ca/","zones":0,"voters":0},{"prefix":"","zones":1,"voters":2}]""",
            (await RunAsync("status --json")).Json.GetProperty("fault_tolerance").GetRawText());
    }

    [Fact]
    public async Task Each_prefix_at_risk_is_named_with_its_own_voters()
    {
        _placement = new Placement(1, null, [new PlacementRule("ca/", [1], 0), new PlacementRule("oh/", [2], 0)]);
        _stopped = "2.2";
        Run(Fz1, "1.1 2.1 2.2 2.3 3.1 3.2 3.3 4.1 4.2 4.3");

        var words = (await RunAsync("status --check")).Out.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);

        Assert.Contains(
            "A failure of 1.1 would lose the quorum for keys under \"ca/\". "
            + "A failure of 2.1 or 2.3 would lose the quorum for keys under \"oh/\".",
            string.Join(' ', words), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Both_sides_of_a_partition_keep_their_tolerance()
    {
        _placement = new Placement(1, null, [new PlacementRule("ca/", [1], 0)]);
        _cut = [.. from peer in "2.1 2.2 2.3 3.1 3.2 3.3".Split(' ') select $"1.1-{peer}"];
        Run(Fz1, "1.1 2.1 2.2 2.3 3.1 3.2 3.3");

        await ExpectInStatusAsync("Remaining fault tolerance for keys under \"ca/\": none.");
        await ExpectInStatusAsync("Remaining fault tolerance for keys without a rule: any 1 voter, but");
    }

    [Fact]
    public async Task A_rule_without_a_quorum_does_not_hide_the_tolerance_of_the_others()
    {
        _placement = new Placement(1, null, [new PlacementRule("ca/", [1], 0)]);
        _stopped = "1.1";
        Run(Fz1, "1.1 2.1 2.2 2.3 3.1 3.2 3.3");

        await ExpectInStatusAsync("Remaining fault tolerance for keys without a rule: any 1 voter, but");
        Assert.DoesNotContain("tolerance for keys under", (await RunAsync("status")).Out, StringComparison.Ordinal);
        var json = (await RunAsync("status --json")).Json;
        Assert.False(json.TryGetProperty("fault_tolerance", out _));
        Assert.Equal(
            """[{"prefix":"","zones":0,"voters":1}]""", json.GetProperty("partial_fault_tolerance").GetRawText());
    }

    [Theory]
    [InlineData("", 3, "1.1-3.1", "none.")]
    [InlineData(Fz1, 3, "1.1-3.1", "none.")]
    [InlineData("", 5, "1.1-3.1", "any 2 zones, or any 2 voters.")]
    [InlineData("", 5, "1.1-2.1 1.1-3.1", "any 1 zone, or any 1 voter.")]
    [InlineData("", 5, "1.1-3.1 1.1-4.1 2.1-4.1 2.1-5.1 3.1-5.1", "any 1 zone, or any 1 voter.")]
    public async Task Only_the_links_that_remain_count(string paxi, int zones, string cut, string text)
    {
        _cut = cut.Split(' ');
        Run(paxi, zones, 1);

        await ExpectInStatusAsync($"Remaining fault tolerance: {text}");
    }

    [Fact]
    public async Task The_check_names_the_voter_that_a_cut_link_makes_critical()
    {
        (_cut, _stopped) = (["1.1-1.2", "1.1-1.3"], "1.5");
        Run("", 1, 5);

        Assert.Contains("A failure of 1.4 would", (await RunAsync("status --check")).Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Fz1, "1.1 2.1 3.1 1.2", "zone 1 would leave 2 of 4 voters", "1 voter", "[1]")]
    [InlineData(Fz1, "1.1 2.1 2.2 3.1 2.3", "zone 2 would leave 2 of 5 voters", "2 voters", "[2]")]
    [InlineData(Fz2, "1.1 1.2 2.1 3.1 4.1 5.1", "zones 1, 2 would leave 3 of 6", "1 voter", "[1,2]")]
    public async Task Status_and_the_join_name_a_zone_that_could_not_be_replaced(
        string paxi, string voters, string problem, string remedy, string json)
    {
        Run(paxi, voters);

        await ExpectInStatusAsync($"However, the loss of {problem}");
        await ExpectInStatusAsync($"Add at least {remedy} to the other zones.\n");
        Assert.Equal(json, (await RunAsync("status --json")).Json.GetProperty("irreplaceable_zones").GetRawText());
        Assert.Matches($"{problem}.* Add at least {remedy} ", Assert.Single(WarningsOfLastJoin(paxi, voters)));
    }

    [Theory]
    [InlineData(Fz1, "1.1 1.2 2.1 3.1 2.2")]
    [InlineData(Fz1, "1.1 2.1 1.2")]
    [InlineData("algorithm = wpaxos, grid.fz = 0", "1.1 2.1 3.1 1.2")]
    [InlineData("", "1.1 2.1 3.1 1.2")]
    [InlineData("", "1.1 1.2 1.3")]
    public async Task Neither_warns_if_a_majority_remains_or_no_zone_may_fail(string paxi, string voters)
    {
        Run(paxi, voters);

        Assert.DoesNotContain("majority", (await RunAsync("status")).Out, StringComparison.Ordinal);
        Assert.False((await RunAsync("status --json")).Json.TryGetProperty("irreplaceable_zones", out _));
        Assert.Empty(WarningsOfLastJoin(paxi, voters));
    }

    [Fact]
    public async Task A_removal_names_a_zone_that_could_not_be_replaced()
    {
        Run(Fz1, "1.1 1.2 2.1 2.2 3.1");

        var ran = await RunAsync("remove 2.2");

        Assert.Equal(0, ran.Status);
        Assert.Contains("warning: the loss of zone 1 would leave 2 of 4 voters", ran.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Fz1, 3, "leave 3", true)]
    [InlineData(Fz1, 4, "leave 4", false)]
    [InlineData("", 3, "remove 3.1", true)]
    [InlineData("", 4, "remove 4.1", false)]
    [InlineData("algorithm = chain", 3, "leave 3", true)]
    public async Task A_removal_warns_if_it_lowers_the_tolerance(string paxi, int zones, string line, bool warns)
    {
        const string Warning = "warning: the fault tolerance is now none (before: any 1 zone, or any 1 voter); "
            + "add voters to restore it\n";
        Run(paxi, zones, 1);

        var ran = await RunAsync(line);

        Assert.Equal((0, warns ? Warning : ""), (ran.Status, ran.Error));
    }

    [Fact]
    public async Task Status_names_different_settings_but_not_different_spellings()
    {
        _overrides["1.2"] = "admin = on, thrifty = false, client.timeout = 10000ms, batch.max-bytes = 1024k";
        _overrides["1.3"] = "admin = true, steal.threshold = 3, protocol.chain.craq = off";
        Run("algorithm = chain", 1, 3);

        await ExpectInStatusAsync("Settings differ: admin is off at 1.1 and on at 1.2, 1.3.\n");
        Assert.Equal(
            "[\"admin\"]", (await RunAsync("status --json")).Json.GetProperty("different_settings").GetRawText());
    }

    /// <summary>The previous release omits <c>epochs.changes = local</c>, which is its default.</summary>
    [Theory]
    [InlineData("", "", null)]
    [InlineData("epochs.changes = local", "epochs.changes = local", null)]
    [InlineData("epochs.changes = on", "epochs.changes = on", "local at 1.1 and on at 1.2, 1.3")]
    [InlineData("epochs.changes = local", "", "auto at 1.1, 1.3 and local at 1.2")]
    public async Task A_changed_default_is_no_difference_during_an_upgrade(
        string second, string third, string? difference)
    {
        _releases["1.1"] = "0.0.1";
        _releases["1.2"] = _releases["1.3"] = Releases.Own;
        _overrides["1.2"] = second;
        _overrides["1.3"] = third;
        Run("", 1, 3);

        var lines = (await RunAsync("status")).Out.Split('\n');

        Assert.Equal(
            difference is null ? null : $"Settings differ: epochs.changes is {difference}.",
            lines.SingleOrDefault(static line => line.StartsWith("Settings differ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("1.1 1.2 1.3 2.1", true, "no write succeeds")]
    [InlineData("1.1 2.1 3.1", true, null)]
    [InlineData("1.1 2.1 3.1", false, "With fz = 0")]
    public void A_zone_of_one_that_a_default_cluster_needs_joins_with_a_warning(
        string voters, bool hasPlacement, string? warning)
    {
        var settings = Parse("algorithm = wpaxos", voters);
        var newcomer = settings.Ids.Max();
        var epoch = new Epoch(1, settings.Ids.Remove(newcomer))
        {
            Placement = hasPlacement ? Placement.Of(zoneFaults: null, nodeFaults: null, []) : null,
        };

        var warnings = JoinWarnings.For(ProtocolList.Find("wpaxos"), settings, epoch, [newcomer]).ToList();

        Assert.Equal(warning is null ? 0 : 1, warnings.Count);
        Assert.All(warnings, line => Assert.Contains(warning!, line, StringComparison.Ordinal));
    }

    private async Task ExpectInStatusAsync(string text)
    {
        var ran = await RunAsync("status");
        Assert.True(ran.Out.Contains(text, StringComparison.Ordinal), ran.Out + ran.Error);
    }

    private static IEnumerable<string> WarningsOfLastJoin(string paxi, string voters)
    {
        var settings = Parse(paxi, voters);
        var newcomer = ReplicaId.Parse(voters.Split(' ')[^1]);
        return JoinWarnings.For(
            ProtocolList.Find(settings.Algorithm), settings, new Epoch(1, settings.Ids.Remove(newcomer)), [newcomer]);
    }

    private static PaxiSettings Parse(string paxi, string voters)
    {
        var addresses = voters.Split(' ').Select(static (id, index) => $"""
            address."{id}" = "akka.tcp://paxi@127.0.0.1:{4211 + index}"
            http-address."{id}" = "http://127.0.0.1:{8181 + index}"
            """);
        return PaxiSettings.Parse("node", $"paxi {{\n{paxi}\n{string.Join('\n', addresses)}\n}}", new());
    }

    private void Run(string paxi, int zones, int nodes) => Run(paxi, string.Join(
        ' ', from zone in Enumerable.Range(1, zones) from node in Enumerable.Range(1, nodes) select $"{zone}.{node}"));

    /// <summary>The command's own file has only the addresses.</summary>
    private void Run(string paxi, string voters)
    {
        Cluster.Settings = Parse("", voters);
        var files = Cluster.Settings.Ids.ToDictionary(
            static id => id, id => Parse($"{paxi}\n{_overrides.GetValueOrDefault($"{id}")}", voters));
        Cluster.Replica = (port, path) =>
        {
            var id = Cluster.Settings.Replicas.Single(replica => replica.Rest!.Port == port).Id;
            return $"{id}" == _stopped ? null : (HttpStatusCode.OK, Answer(id, files[id], path));
        };
    }

    private string Answer(ReplicaId id, PaxiSettings settings, string path)
    {
        var epoch = new Epoch(1, settings.Ids) { Placement = _placement };
        var book = new AddressBook(settings, ProtocolList.Find(settings.Algorithm), id, null, id);
        book.SetEpoch(epoch);
        return path switch
        {
            "/status" => StatusEndpoint.Format(
                new StatusReport(settings.Algorithm, StatusOf(id, settings.Ids), [], epoch)
                {
                    Release = _releases.GetValueOrDefault($"{id}"),
                }),
            ClusterInfoEndpoint.Path => book.Current.ToJson(),
            PlacementEndpoint.ReadPath => PlacementEndpoint.Format(epoch, settings.Section),
            _ => MembersLine.Format(epoch),
        };
    }

    private ReplicaStatus StatusOf(ReplicaId id, ImmutableArray<ReplicaId> voters) => new(
        id, ReplicaState.Running, "",
        [
            new("epochs", [new("epoch", "1"), new("voters", string.Join(' ', voters))]),
            new("links", [new("hears", string.Join(' ', voters.Where(peer => !IsCut(id, peer))))]),
        ]);

    private bool IsCut(ReplicaId one, ReplicaId other) =>
        _cut.Contains($"{one}-{other}") || _cut.Contains($"{other}-{one}");
}
