using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Diagnosis;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary><c>status --check</c>, from recorded answers of three replicas.</summary>
public sealed class QuorumCheckTests : CommandLineSpec
{
    private const string Three = "1.1 1.2 1.3";
    private const string Nine = "1.1 1.2 1.3 2.1 2.2 2.3 3.1 3.2 3.3";

    [Fact]
    public async Task A_majority_is_a_quorum_of_paxos()
    {
        Answer(new(), new(), null);
        var ran = await RunAsync("status --check");
        Assert.Equal((0, ""), (ran.Status, ran.Error));
        Assert.EndsWith("\nquorum: 2 of 3 voters are running and connected; missing: 1.3\n", ran.Out);
        Assert.True((await RunAsync("status --check --json")).Json.GetProperty("quorum").GetBoolean());
        Assert.Equal(0, (await RunAsync("status --check --id 1.2")).Status);
        Assert.Equal(1, (await RunAsync("status --check --id 1.3")).Status);
    }

    [Fact]
    public async Task A_running_replica_with_a_problem_of_its_own_does_not_count()
    {
        var stalled = new Recorded { Reason = "disk stalled" };
        Answer(new(), new(), stalled);
        var ran = await RunAsync("status --check");
        Assert.Contains("1.3: disk stalled", ran.Out);
        Assert.EndsWith("missing: 1.3\n", ran.Out);
        Assert.Equal(1, (await RunAsync("status --check --id 1.3")).Status);

        Answer(new() { Reason = "no quorum: 1.2, 1.3 cannot vote or cannot be reached" }, null, stalled);
        ran = await RunAsync("status --check");
        Assert.Equal(1, ran.Status);
        Assert.EndsWith("missing: 1.2, 1.3\n", ran.Error);
    }

    [Fact]
    public async Task The_verdict_names_the_most_serious_problem()
    {
        var (stalled, full) = (new Recorded { Reason = "disk stalled: 6 s" }, new Recorded { IsFull = true });
        var (chain, dynamo) = (new Recorded { Algorithm = "chain", InSync = "1.1 1.2" },
            new Recorded { Algorithm = "dynamo", Voters = $"{Three} 1.4" });
        (Recorded?[] Replicas, string Verdict)[] cases =
        [
            ([new(), new(), null], "No fault tolerance left: .* A failure of 1.1 or 1.2 .* Restart"),
            ([chain, chain, null], "No fault tolerance left: "),
            ([new(), new() { Hears = "1.1 1.2" }, new() { Hears = "1.1 1.3" }],
                "Degraded: 1.2 and 1.3 .* Check the network"),
            ([dynamo, dynamo, dynamo], "Degraded: .* missing: 1.4. Restart"),
            ([new(), new(), new() { IsDiverged = true }], "left: .* Run `paxi status --id 1.3`"),
            ([new(), new(), stalled], "Disk stalled: .* Check the stalled disk of 1.3"),
            ([full, new(), null], "Store full: 1.1 uses 99 bytes of 100 bytes"),
            ([full, null, stalled], "No quorum: .* Check the stalled disk of 1.3"),
            ([new() { Ballot = "" }, new() { Ballot = "" }, null], "No leader: "),
        ];
        foreach (var (replicas, verdict) in cases)
        {
            Answer(replicas);
            var words = (await RunAsync("status --check")).Out
                .Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
            Assert.Matches(verdict, string.Join(' ', words));
        }
    }

    [Theory]
    [InlineData("no quorum: 1.1, 1.2 cannot vote or cannot be reached", "none", "no quorum")]
    [InlineData("", "snapshot from 1.1", "catching up: snapshot")]
    [InlineData("", "tables", "catching up: tables")]
    public async Task A_replica_that_fails_its_health_check_fails_the_check_of_its_ID(
        string reason, string catchUp, string problem)
    {
        Answer(new(), new(), new() { Reason = reason, CatchUp = catchUp });
        var ran = await RunAsync("status --check --id 1.3");
        Assert.Equal(1, ran.Status);
        Assert.Contains($"1.3 is not healthy: {problem}", ran.Error);
        Assert.Contains($"Degraded: 1.3 is not ready: {problem}", ran.Out);
        Assert.Contains($"1.3: {problem}", (await RunAsync("status")).Out);
        Assert.Equal(0, (await RunAsync("status --check --id 1.2")).Status);
    }

    [Theory]
    [InlineData("1.1 1.2", "1.3", "Network partition: 1.3 is running, but cut off", 0)]
    [InlineData("1.1 1.2", Three, "Network partition: 1.3 is running, but cut off", 0)]
    [InlineData(Three, "1.1 1.3", "Degraded: 1.3 receives no messages from 1.2", 1)]
    public async Task Plain_status_names_a_cut_link(string othersHear, string lastHears, string verdict, int ofSecond)
    {
        Answer(new() { Hears = othersHear }, new() { Hears = othersHear }, new() { Hears = lastHears });
        Assert.Contains(verdict, (await RunAsync("status")).Out);
        Assert.Equal(0, (await RunAsync("status --check --id 1.1")).Status);
        Assert.Equal(ofSecond, (await RunAsync("status --check --id 1.2")).Status);
        Assert.Equal(1, (await RunAsync("status --check --id 1.3")).Status);
    }

    [Fact]
    public async Task Only_replicas_that_know_no_cluster_are_advised_to_bootstrap()
    {
        var empty = new Recorded
        {
            State = "starting",
            Cluster = "none",
            Reason = ClusterBootstrap.Advice(new ReplicaId(1, 1), "run it"),
        };
        Answer(empty, empty, null);
        var ran = await RunAsync("status --check");
        Assert.Equal(1, ran.Status);
        Assert.Contains("Waiting for a cluster: 1.1, 1.2 have no data; no response from 1.3.", ran.Out);
        Assert.Matches(@"run\s+`paxi\s+bootstrap`", ran.Out);

        Answer(empty, empty, new());
        Assert.Contains("No quorum: ", (await RunAsync("status --check")).Out);
    }

    [Fact]
    public async Task A_voter_that_is_cut_off_is_not_called_missing()
    {
        Answer(new() { Hears = "1.1" }, new() { Hears = "1.2" }, null);
        Assert.Equal(
            "paxi status: no quorum: 1 of 3 voters is running and connected; cut off: 1.2; missing: 1.3\n",
            (await RunAsync("status --check")).Error);
    }

    [Fact]
    public void A_partition_in_which_each_prefix_has_a_quorum_names_the_keys_of_the_other_side()
    {
        var replica = new Recorded
        {
            Algorithm = "wpaxos",
            Voters = "1.1 2.1 3.1",
            Placement = """{ "fz": 1, "fn": -1, "rules": [{ "prefix": "ca/", "zones": [1], "fz": 0 }] }""",
        };
        var status = ClusterStatus.Combine(
            "wpaxos", ReplicaAddresses.Local(3, 1),
            [replica.Hearing("1.1", "1.1"), replica.Hearing("2.1", "2.1 3.1"), replica.Hearing("3.1", "2.1 3.1")]);

        var check = QuorumCheck.Of(status, Cluster.Settings.Section);

        Assert.False(check.HasQuorum);
        Assert.Equal(
            "partitioned: 2 of 3 voters are running and connected; cut off: 1.1; "
            + "keys under \"ca/\" are available only through voters that are cut off",
            check.Summary);
    }

    [Fact]
    public async Task A_voter_that_joined_is_shown_and_counted_although_the_file_lacks_it()
    {
        const string Info = """
            {
              "paxi": 1, "from": "1.1", "founder": "1.1", "deployment": "558e", "epoch": 0, "settings": {},
              "replicas": [
                { "id": "1.1", "address": "akka.tcp://paxi@127.0.0.1:4211", "http_address": "http://127.0.0.1:8181" },
                { "id": "1.4", "address": "akka.tcp://paxi@127.0.0.1:4214", "http_address": "http://127.0.0.1:8184" }
              ]
            }
            """;
        var replica = new Recorded { Epoch = 3, Voters = $"{Three} 1.4", Hears = $"{Three} 1.4" };
        Cluster.Replica = (port, path) =>
            (HttpStatusCode.OK, path == "/status" ? replica.ToJson($"1.{port - 8180}") : Info);

        Assert.Contains("4 of 4 replicas answer", (await RunAsync("status")).Out);
        Assert.EndsWith("\nquorum: 4 of 4 voters are running and connected\n", (await RunAsync("status --check")).Out);
        Assert.Equal(0, (await RunAsync("status --check --id 1.4")).Status);
        foreach (var (line, path) in new[]
        {
            ("heal", "partition?heal=all"), ("partition 5 1.1", "partition?t=5&ids=1.1"), ("crash 1.4 5", "crash?t=5"),
        })
        {
            Assert.Equal(0, (await RunAsync(line)).Status);
            Assert.Contains($"8184/{path}", Cluster.Requests);
        }
    }

    [Fact]
    public async Task The_voters_of_another_cluster_at_an_old_address_are_not_followed()
    {
        Answer(new(), new(), new() { Cluster = "ffff", Epoch = 9, Voters = "1.3 7.7" });

        await RunAsync("status");

        Assert.DoesNotContain($"8183{ClusterInfoEndpoint.Path}", Cluster.Requests);
        Assert.Contains($"8181{ClusterInfoEndpoint.Path}", Cluster.Requests);
    }

    [Fact]
    public void A_replica_whose_address_another_has_taken_over_does_not_answer()
    {
        var listed = ReplicaAddresses.Local(1, 2);
        var answer = new Recorded().Hearing("1.2", Three);

        var status = ClusterStatus.Combine(
            "paxos", [listed[0], listed[0] with { Id = listed[1].Id }], [answer with { Id = listed[0].Id }, answer]);

        Assert.Equal((1, "replica 1.2 answers at its address"), (status.Answering, status.Replicas[0].Problem));
    }

    [Fact]
    public async Task A_low_disk_permits_only_the_restart_of_its_own_replica_unless_writes_already_fail()
    {
        var low = new Recorded { Gateway = """ "disk_low": "yes", """ };
        Answer(new(), new(), low);
        var ran = await RunAsync("status --check --id 1.3");
        Assert.Equal(1, ran.Status);
        Assert.Contains("1.3 is not healthy: its disk has no room", ran.Error);
        Assert.Contains("Disk low: there is no room for writes at 1.3", ran.Out);
        Assert.Equal(0, (await RunAsync("status --check --id 1.2")).Status);
        Assert.Equal(0, await CheckAsync());

        Answer(new() { Gateway = """ "writes_refused_by": "disk", "quota_full": "1.3", """ }, low, low);
        ran = await RunAsync("status --check --id 1.3");
        Assert.Equal(0, ran.Status);
        Assert.Contains("Disk full: ", ran.Out);
    }

    [Theory]
    [InlineData("1.1 1.2 1.3 1.4 1.5", "enlarge it; this does not prevent a restart of 1.4")]
    [InlineData("1.5", "enlarge it")]
    public void A_connected_voter_with_a_low_disk_permits_the_restart_of_another(string hears, string ending)
    {
        const string Five = $"{Three} 1.4 1.5";
        var replica = new Recorded { Voters = Five };
        var low = replica with { Gateway = """ "disk_low": "yes", """ };
        var status = ClusterStatus.Combine(
            "paxos", ReplicaAddresses.Local(1, 5),
            [
                replica.Hearing("1.1", Five), replica.Hearing("1.2", Five), replica.Hearing("1.3", Five),
                low.Hearing("1.4", Five), low.Hearing("1.5", hears),
            ]);
        Assert.EndsWith(ending, QuorumCheck.Of(status, Cluster.Settings.Section).WhyUnhealthy(status.Replicas[4]));
    }

    [Fact]
    public async Task A_cut_link_permits_only_the_restart_of_its_other_end()
    {
        Answer(new() { Hears = Three }, new() { Hears = "1.1 1.2" }, new() { Hears = "1.1 1.3" });
        var ran = await RunAsync("status --check --id 1.2");
        Assert.Equal(1, ran.Status);
        Assert.EndsWith("; this does not prevent a restart of 1.3\n", ran.Error);

        // 1.1 is the only voter that reaches all others, and 1.2 has two cut links.
        const string Four = $"{Three} 1.4";
        var replica = new Recorded { Voters = Four };
        var status = ClusterStatus.Combine(
            "paxos", ReplicaAddresses.Local(1, 4),
            [
                replica.Hearing("1.1", Four), replica.Hearing("1.2", "1.1 1.2"), replica.Hearing("1.3", "1.1 1.3 1.4"),
                replica.Hearing("1.4", "1.1 1.3 1.4"),
            ]);
        Assert.Equal(
            "its links to 1.3, 1.4 are cut",
            QuorumCheck.Of(status, Cluster.Settings.Section).WhyUnhealthy(status.Replicas[1]));
    }

    [Fact]
    public async Task A_failed_reload_fails_the_check_of_the_cluster_but_not_that_of_a_rolling_restart()
    {
        Answer(new() { Reload = "ok" }, new() { Reload = "ok" }, new());
        Assert.Equal(0, await CheckAsync());

        Answer(new() { Reload = "ok" }, new() { Reload = "failed" }, null);
        var ran = await RunAsync("status --check --json");
        Assert.Equal((1, true), (ran.Status, ran.Json.GetProperty("quorum").GetBoolean()));
        Assert.Contains("cannot be reloaded at 1.2;", ran.Error);
        Assert.Equal(0, (await RunAsync("status --check --id 1.2")).Status);
        Assert.Equal(0, (await RunAsync("status")).Status);
    }

    [Fact]
    public async Task The_json_says_whether_access_rules_differ_or_that_this_is_unknown()
    {
        var (starting, open) = (new Recorded(), new Recorded { Hears = Three });
        var equal = open with { Reload = "ok" };
        var pair = equal with { Same = 1 };

        await ExpectAsync("false", equal, equal);
        await ExpectAsync("false", open, open);
        await ExpectAsync("true", pair with { Different = 1 }, equal with { Same = 0, Different = 2 });
        await ExpectAsync("true", pair with { Different = 1 }, null);
        await ExpectAsync("true", pair, open);
        await ExpectAsync("null", pair, equal with { Same = 0 });
        await ExpectAsync("null", pair, null);
        await ExpectAsync("null", pair, starting);
        await ExpectAsync("null", open, starting);

        async Task ExpectAsync(string expected, Recorded firstTwo, Recorded? third)
        {
            Answer(firstTwo, firstTwo, third);
            foreach (var command in (string[])["status --json", "status --check --json --id 1.1"])
            {
                var ran = await RunAsync(command);
                Assert.Equal((0, expected), (ran.Status, ran.Json.GetProperty("access_rules_differ").GetRawText()));
            }
        }
    }

    [Fact]
    public async Task The_status_has_the_cluster_id_unless_the_replicas_disagree()
    {
        var own = new Recorded { Cluster = "d00558e1c74d3a9b" };

        Answer(own, own, null);
        Assert.Equal("cluster ID d00558e1c74d3a9b", (await RunAsync("status")).Out.Split('\n')[1]);
        Assert.Equal(own.Cluster, (await RunAsync("status --json")).Json.GetProperty("cluster_id").GetString());

        Answer(own, own, own with { Cluster = "d00574d3c74d3a9b" });
        Assert.Empty((await RunAsync("status")).Out.Split('\n')[1]);
        Assert.Null((await RunAsync("status --json")).Json.GetProperty("cluster_id").GetString());
    }

    [Fact]
    public async Task Only_the_check_fails_without_a_quorum()
    {
        Answer(new(), null, null);
        var ran = await RunAsync("status --check --json");
        Assert.Equal((1, false), (ran.Status, ran.Json.GetProperty("quorum").GetBoolean()));
        Assert.Equal("paxi status: no quorum: 1 of 3 voters is running and connected; missing: 1.2, 1.3\n", ran.Error);
        Assert.Equal(0, (await RunAsync("status")).Status);

        Answer(null, null, null);
        Assert.Equal(1, await CheckAsync());
    }

    [Theory]
    [InlineData("starting", false)]
    [InlineData("stopped", true)]
    [InlineData("running", true)]
    [InlineData("failed", false)]
    public async Task A_replica_that_does_not_run_or_has_diverged_does_not_count(string state, bool isDiverged)
    {
        Answer(new(), new() { State = state, IsDiverged = isDiverged }, null);
        Assert.Equal(1, await CheckAsync());
    }

    [Fact]
    public async Task A_removed_replica_is_marked_and_does_not_count_even_before_it_knows()
    {
        Answer(new() { Epoch = 3, Voters = "1.1 1.2" }, null, new());
        Assert.Equal(1, await CheckAsync());
        Assert.Contains("\n1.3: no vote", (await RunAsync("status")).Out);
        Assert.Contains("\nno vote", (await RunAsync("status --id 1.3")).Out);
        Assert.DoesNotContain("no vote", (await RunAsync("status --id 1.1")).Out);
    }

    [Fact]
    public async Task Replicas_that_do_not_hear_each_other_are_no_quorum()
    {
        Answer(new() { Hears = "1.1" }, new() { Hears = "1.2" }, new() { Hears = "1.3" });
        Assert.Equal(1, await CheckAsync());
    }

    [Fact]
    public async Task A_link_that_works_in_one_direction_is_no_quorum()
    {
        Answer(new() { Hears = "1.1 1.2" }, new() { Hears = "1.2" }, null);
        Assert.Equal(1, await CheckAsync());
    }

    [Theory]
    [InlineData(Three, true, 1)]
    [InlineData("1.1 1.2", true, 0)]
    [InlineData("1.1", false, 1)]
    public async Task A_chain_needs_its_members_and_a_majority(string chain, bool isSecondUp, int status)
    {
        var replica = new Recorded { Algorithm = "chain", InSync = chain };
        Answer(replica, isSecondUp ? replica : null, null);
        Assert.Equal(status, await CheckAsync());
    }

    [Fact]
    public async Task The_result_is_unknown_if_the_answers_do_not_determine_it()
    {
        (Recorded First, string Reason)[] cases =
        [
            (new() { Epoch = 2, IsJoint = true }, "a membership change"),
            (new() { Cluster = "other" }, "more than one cluster"),
            (new() { Algorithm = "custom" }, "does not support the custom protocol custom"),
            (new() { Epoch = 5, Voters = $"{Three} 2.1 2.2" }, "no http-address for 2.1, 2.2"),
        ];
        foreach (var (first, reason) in cases)
        {
            Answer(first, new(), null);
            var ran = await RunAsync("status --check --json");
            Assert.Equal((3, JsonValueKind.Null), (ran.Status, ran.Json.GetProperty("quorum").ValueKind));
            Assert.Contains(reason, ran.Error);
        }
    }

    [Theory]
    [InlineData("paxos", "", "1.1 1.2 1.3 2.1 2.2", true)]
    [InlineData("paxos", "quorum { q1 = 7, q2 = 3 }", "1.1 1.2 1.3 2.1 2.2 2.3", false)]
    [InlineData("wpaxos", "grid.fz = 0", "1.1 1.2 1.3 2.1 2.2 2.3", false)]
    [InlineData("wpaxos", "grid.fz = 1", "1.1 1.2 2.1 2.2", true)]
    [InlineData("vpaxos", "", "1.1 1.2 1.3 2.1 2.2 2.3 3.1", false)]
    [InlineData("vpaxos", "", "1.1 1.2 2.1 2.2 3.1 3.2", true)]
    [InlineData("paxos_groups", "group-size = 3", "1.2 1.3 2.2 2.3 3.1 3.2 3.3", false)]
    [InlineData("paxos_groups", "group-size = 3", "1.1 2.1", true)]
    [InlineData("dynamo", "", "1.1 3.3", true)]
    [InlineData("dynamo", "protocol.dynamo.w = 3", "1.1 3.3", false)]
    [InlineData("blockchain", "", "1.1 1.2 1.3 2.1", false)]
    [InlineData("blockchain", "protocol.blockchain.finality = depth", "1.1", true)]
    public void Each_protocol_has_its_own_rule(string algorithm, string settings, string running, bool hasQuorum)
    {
        var section = ConfigurationFactory.ParseString($"{settings}\nalgorithm = {algorithm}")
            .WithFallback(Cluster.Settings.Section);
        Assert.Equal(hasQuorum, ProtocolList.Find(algorithm).HasQuorum(Ids(Nine), Ids(running).ToHashSet(), section));
    }

    private static ImmutableArray<ReplicaId> Ids(string ids) => [.. ids.Split(' ').Select(id => ReplicaId.Parse(id))];

    private async Task<int> CheckAsync() => (await RunAsync("status --check")).Status;

    /// <param name="replicas">Null for one that is down.</param>
    private void Answer(params Recorded?[] replicas) => Cluster.Replica = (port, _) =>
        replicas[port - 8181] is { } replica ? (HttpStatusCode.OK, replica.ToJson($"1.{port - 8180}")) : null;

    private sealed record Recorded
    {
        public string Algorithm { get; init; } = "paxos";

        public string State { get; init; } = "running";

        public string Reason { get; init; } = "";

        public string Cluster { get; init; } = "558e";

        public int Epoch { get; init; } = 1;

        public string Voters { get; init; } = Three;

        /// <summary>Null for a replica that does not report its links.</summary>
        public string? Hears { get; init; }

        public string CatchUp { get; init; } = "none";

        public string? InSync { get; init; }

        public string Ballot { get; init; } = "1.1.1";

        /// <summary>Null without access control.</summary>
        public string? Reload { get; init; }

        public int Same { get; init; } = 2;

        public int Different { get; init; }

        public string Placement { get; init; } = "null";

        /// <summary>More fields of the gateway's status, each followed by a comma.</summary>
        public string Gateway { get; init; } = "";

        public bool IsFull { get; init; }

        public bool IsJoint { get; init; }

        public bool IsDiverged { get; init; }

        private string Access => Reload is null ? ""
            : $""" "control": "on", "same_peers": "{Same}", "different_peers": "{Different}", "reload": "{Reload}" """;

        public ReplicaAnswer<NodeStatus> Hearing(string id, string peers) => new(
            ReplicaId.Parse(id), AnswerKind.Done, null,
            AdminCalls.Status.Parse((this with { Hears = peers }).ToJson(id)));

        public string ToJson(string id) => $$"""
            {
              "id": "{{id}}", "algorithm": "{{Algorithm}}", "state": "{{State}}", "reason": "{{Reason}}",
              "members": [], "leader": "1.1", "ballot": "{{Ballot}}", "placement": {{Placement}},
              "roles": {
                "gateway": {
                  {{Gateway}} {{(IsFull ? "\"quota_full\": \"1.1\"," : "")}} "quota": "100", "quota_used": "99"
                },
                "access": { {{Access}} },
                "learner": { "catch_up": "{{CatchUp}}" },
                "links": {
                  {{(Hears is null ? "" : $"\"hears\": \"{Hears}\",")}}
                  {{(IsDiverged ? "\"diverged\": \"yes\"," : "")}} "refused": "0"
                },
                "epochs": {
                  {{(InSync is null ? "" : $"\"take_part\": \"{InSync}\",")}}
                  "epoch": "{{Epoch}}", "deployment": "{{Cluster}}", "joint": "{{(IsJoint ? "yes" : "no")}}",
                  "voters": "{{Voters}}"
                }
              }
            }
            """;
    }
}
