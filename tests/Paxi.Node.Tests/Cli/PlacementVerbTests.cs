using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Cli;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class PlacementVerbTests : CommandLineSpec
{
    private static readonly PlacedVoters s_current = new(
        ["1.1", "1.2", "1.3", "2.1", "3.1", "4.1"],
        new(0, -1, [new("ca/", [1], 0), new("pair/", [1, 2], 1), new("us/", [1, 2, 3], 1)]));

    private PlacementStatus _status = new(3, "558e", s_current, null, Stored: true, OwnerLeases: true);
    private HttpStatusCode _changeCode = HttpStatusCode.Conflict;

    public PlacementVerbTests() => Cluster.Replica = (_, path) => path == PlacementEndpoint.ReadPath
        ? (HttpStatusCode.OK, JsonSerializer.Serialize(_status, PlacementDocument.Json))
        : (_changeCode, "the reason");

    private int ChangeRequests =>
        Cluster.Requests.Count(static path => path.Contains("placement=3", StringComparison.Ordinal));

    [Theory]
    [InlineData("ca/|1|0|zone 1|zone 1|zones 2,3,4|zones 2,3,4")]
    [InlineData("pair/|1,2|1|zones 1,2|zones 1,2|zones 3,4|zones 3,4 + any 1")]
    [InlineData("us/|1,2,3|1|2 zones|2 zones|zone 4 + any 1|zone 4 + any 1")]
    [InlineData("(default)|all|0|owner's zone|zones 1,2,3,4|none|none")]
    public async Task The_table_separates_serving_from_keeping_data(string row) =>
        Assert.Contains(row, Regex.Replace((await RunAsync("placement")).Out, "  +", "|").Split('\n'));

    [Theory]
    [InlineData("eu/", 2, "^$")]
    [InlineData("eu/*", 2, "is not a wildcard")]
    [InlineData("eu/", 9, "zone 9 has no voters for these keys")]
    [InlineData("ca/x", 2, "zone 2 has no voters for these keys")]
    public async Task Homes_are_shown_with_a_warning_if_they_have_no_effect(string prefix, ushort zone, string warning)
    {
        _status = _status with { Homes = new Dictionary<string, ushort> { [prefix] = zone } };
        var ran = await RunAsync("placement");

        Assert.Matches($"{Regex.Escape(prefix)} +{zone} +1.1, 1.2", ran.Out);
        Assert.Matches(warning, ran.Error);
    }

    [Fact]
    public async Task Replicas_that_disagree_about_a_home_cause_a_warning()
    {
        var withHome = _status with { Homes = new Dictionary<string, ushort> { ["eu/"] = 2 } };
        var answers = 0;
        Cluster.Replica = (_, _) => (HttpStatusCode.OK, JsonSerializer.Serialize(
            Interlocked.Increment(ref answers) == 1 ? withHome : _status, PlacementDocument.Json));
        var ran = await RunAsync("placement", "--json");

        Assert.Equal((0, 2), (ran.Status, ran.Json.GetProperty("homes").GetArrayLength()));
        Assert.Contains("the replicas disagree about the home of \"eu/\"", ran.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("steal.homes { a = 1 }")]
    [InlineData("grid.fz = 1, steal.homes { a = 1 }")]
    public async Task Apply_says_that_it_does_not_change_homes(string text) => Assert.Contains(
        "does not change steal.homes", (await ApplyAsync(text, "--dry-run")).Error, StringComparison.Ordinal);

    [Fact]
    public void The_guarantees_are_exactly_those_of_the_quorums()
    {
        foreach (var (zones, size, fz, fn) in
            from zones in Enumerable.Range(1, 4)
            from size in Enumerable.Range(1, 4)
            from fz in Enumerable.Range(0, zones)
            from fn in Enumerable.Range(-1, size + 1)
            select (zones, size, fz, fn))
        {
            var voters = Enumerable.Range(0, zones * size)
                .Select(index => ReplicaId.Parse($"{(index / size) + 1}.{(index % size) + 1}")).ToArray();
            var placement = new Placement(fz, fn < 0 ? null : fn, []);
            var quorums = placement.QuorumsOf(placement.Default, [.. voters]);
            var shown = RuleGuarantees.Of(placement, voters).Single();
            Assert.True(Serves(shown.ZonesDown, shown.ReplicasDown));
            Assert.False(Serves(shown.ZonesDown + 1, 0) || Serves(0, shown.ReplicasDown + 1));

            bool Serves(int zonesDown, int nodesDown) =>
                quorums.HasBothQuorums(voters.Where(voter => voter.Zone > zonesDown && voter.Node > nodesDown));
        }
    }

    [Theory]
    [InlineData("grid.fn = 0", "ca/=0 pair/=1 us/=1 =2")]
    [InlineData("paxi { algorithm = wpaxos, read = leader }", "ca/=0 pair/=1 us/=1 =2")]
    [InlineData("paxi.grid.fz = 1", "ca/=0 pair/=1 us/=1 =1")]
    [InlineData("placement = []", "=2")]
    [InlineData("placement = [\n  # none\n]", "=2")]
    [InlineData("\uFEFFplacement = [\r\n { prefix = a/ } # one\r\n { prefix: \"b\", fz: 1 },\r\n]", "a/=2 b=1 =2")]
    [InlineData("""{"paxi": {"placement": [{"prefix": "a", "zones": [ 1 , 2 ], "fz": 1}]}}""", "a=1 =2")]
    public async Task What_the_file_omits_keeps_the_value_of_the_cluster(string text, string rules)
    {
        _status = _status with { Current = s_current with { Placement = s_current.Placement with { Fz = 2 } } };
        var ran = await ApplyAsync(text, "--dry-run", "--json");

        Assert.True(ran.Status == 0, ran.Error);
        Assert.Equal(rules, string.Join(' ', ran.Json.GetProperty("proposed").GetProperty("rules").EnumerateArray()
            .Select(static rule => $"{rule.GetProperty("prefix")}={rule.GetProperty("fz")}")));
        Assert.Equal(0, ChangeRequests);
    }

    [Theory]
    [InlineData("", "sets neither placement nor grid.fz")]
    [InlineData("paxi {}", "sets neither placement nor grid.fz")]
    [InlineData("placment = []", "did you mean placement?")]
    [InlineData("placement = null", "it must be a list of rules")]
    [InlineData("placement { prefix = a }", "it must be a list of rules")]
    [InlineData("placement = [{ prefix = a, zone = [1] }]", "unknown field 'zone'")]
    [InlineData("placement = [{ prefix = a, zones = [9] }]", "names zone 9, which has no voters")]
    [InlineData("placement = [{ prefix = a, zones = [1], fz = 1 }]", "needs at least 2 zones")]
    [InlineData("grid.fz = 4", "at least 5")]
    [InlineData("placement = [{ prefix = pair/, fz = 1 }]", "gives no fz for keys under \"us/\"")]
    [InlineData("placement = [{ prefix = pair/, fz = 1 }, { prefix = us/ }]", "lower it from 1 to 0")]
    public async Task A_wrong_file_changes_nothing(string text, string error)
    {
        Assert.Contains(
            error, await ErrorOfAsync("placement", "apply", Write("rules", text)), StringComparison.Ordinal);
        Assert.Equal(0, ChangeRequests);
    }

    [Theory]
    [InlineData(HttpStatusCode.Conflict, 1, 1)]
    [InlineData(HttpStatusCode.Forbidden, 1, 3)]
    [InlineData(HttpStatusCode.ServiceUnavailable, 3, 1)]
    [InlineData(HttpStatusCode.OK, 3, 1)]
    public async Task An_unknown_outcome_is_neither_success_nor_failure(HttpStatusCode code, int status, int requests)
    {
        _changeCode = code;
        Assert.Equal((status, requests), ((await ApplyAsync("placement=[]", "--allow-weaker")).Status, ChangeRequests));
    }

    [Fact]
    public async Task A_change_in_progress_is_shown_and_prevents_another()
    {
        _status = _status with { Next = s_current with { Placement = s_current.Placement with { Fz = 1 } } };

        Assert.Contains("A change is in progress", (await RunAsync("placement")).Out, StringComparison.Ordinal);
        Assert.Equal((1, 0), ((await ApplyAsync("grid.fz = 2")).Status, ChangeRequests));

        // The same change is requested again, to wait for its outcome.
        _changeCode = HttpStatusCode.ServiceUnavailable;
        Assert.Equal((3, 1), ((await ApplyAsync("grid.fz = 1")).Status, ChangeRequests));

        // The old rules are requested too, to roll it back.
        Assert.Equal((3, 2), ((await ApplyAsync("grid.fz = 0")).Status, ChangeRequests));
    }

    private Task<Ran> ApplyAsync(string text, params string[] options) =>
        RunAsync(["placement", "apply", Write("rules", text), .. options]);
}
