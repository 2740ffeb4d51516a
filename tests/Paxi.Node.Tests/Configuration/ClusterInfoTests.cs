using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Akka.Cluster;
using CsCheck;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Paxi.Protocols;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>What a replica hands out, and what a node without a file makes of it. Nothing is connected.</summary>
public sealed class ClusterInfoTests : ConfigurationFiles
{
    public static TheoryData<string> Algorithms { get; } = [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Drawn_settings_arrive_as_the_file_had_them(string algorithm)
    {
        var (random, protocol) = (new Random(1), ProtocolList.Find(algorithm));
        for (var round = 0; round < 5; round++)
        {
            (string Key, string Value)[] tuned =
            [
                ("algorithm", algorithm), ("client.timeout", $"{random.Next(5, 60)}s"), ("sessions.max", $"{random.Next(100, 9999)}"),
                .. protocol.Settings.Sampled.Select(pair => (protocol.Settings.PathOf(pair.Key), pair.Value[random.Next(pair.Value.Count)])),
            ];
            var file = LoadPaxi(string.Join('\n', tuned.Select(static pair => $"{pair.Key} = {pair.Value}")));
            var sent = Told() with { Settings = SharedSettings.Of(file, protocol.Settings.Name) };

            var taken = SharedSettings.Create("there", sent.Replicas, ClusterInfo.Parse(sent.ToJson())!.Settings);

            Assert.All(tuned, pair => Assert.Equal(file.Section.GetString(pair.Key), taken.Section.GetString(pair.Key)));
            Assert.Equal(AgreedSettings.Of(protocol, file.Section).ToString(), AgreedSettings.Of(protocol, taken.Section).ToString());
        }
    }

    [Fact]
    public void Emulated_round_trips_are_optional_and_bounded()
    {
        var json = (Told() with { EmulatedRoundTrips = Regions.Parse("C,O,V").RoundTripMilliseconds }).ToJson();
        var info = ClusterInfo.Parse(json)!;

        Assert.Equal(
            [0, 49, 0, 11, 0], Enumerable.Range(0, 5).Select(to => info.EmulatedRoundTrip(2, to).Milliseconds));
        Assert.Equal(TimeSpan.Zero, ClusterInfo.Parse(Told().ToJson())!.EmulatedRoundTrip(1, 2));
        Assert.Null(ClusterInfo.Parse((Told() with { EmulatedRoundTrips = [[0, 1], [1]] }).ToJson()));
        Assert.Null(ClusterInfo.Parse((Told() with { EmulatedRoundTrips = [[0, 1001], [1001, 0]] }).ToJson()));
    }

    [Fact]
    public void A_saved_description_keeps_its_own_keys_and_loses_the_fields_that_no_longer_exist()
    {
        const string Sample = """
            {"paxi":1,"from":"2.1","founder":"1.1","deployment":"0000000000000007","epoch":1,"voters":["2.1"],
            "before":[],"joined":true,"replicas":[{"id":"2.1","address":"akka.tcp://paxi@b:1","http_address":null}],
            "settings":{"algorithm":"raft","read":"leader","reserve-v1":"on"},
            "sources":{"own":["algorithm"],"deleted":["admin"],"untraced":["read"]}}
            """;

        var expected = JsonNode.Parse(Sample)!;
        expected["sources"] = JsonNode.Parse("""{"own":["algorithm"]}""");
        expected["settings"]!.AsObject().Remove("reserve-v1");

        var saved = ClusterInfo.Parse(Sample)!;

        Assert.Equal("read", Assert.Single(saved.InheritedKeys));
        Assert.True(JsonNode.DeepEquals(expected, JsonNode.Parse(saved.ToJson())), saved.ToJson());
    }

    [Fact]
    public void The_policy_null_arrives() => Assert.Equal(
        LoadPaxi("steal.policy = null").Section.GetString("steal.policy"),
        Plan(Told("steal.policy = null")).Settings.Section.GetString("steal.policy"));

    [Fact]
    public void A_node_without_a_file_gets_the_preferred_zones() => Assert.Equal(
        "2, 1",
        Plan(Told("leader.preferred-zones = \"2, 1\"")).Settings.Section.GetString("leader.preferred-zones"));

    [Fact]
    public void Every_setting_is_either_shared_by_the_cluster_or_listed_as_local() => Assert.Equal(
        [
            "access", "address", "data", "dispatcher", "etcd-address", "http-address", "id",
            "initial-voters", "join-with", "journal", "original-is-gone", "placement", "state-machine", "tls",
        ],
        Reference.Section().Root.GetObject().Items.Keys.Where(static key => !SharedSettings.IsShared(key)).Order());

    [Fact]
    public void Local_settings_are_not_sent_to_other_nodes() => Assert.Equal(
        ["thrifty"],
        Told("""
            thrifty = on, data = here, journal = memory, dispatcher.throughput = 7, client.dispatcher.throughput = 7
            protocol.chain.unchecked = secret
            """).Settings.Keys);

    [Theory]
    [InlineData("data")]
    [InlineData("journal")]
    [InlineData("dispatcher.type")]
    [InlineData("client.dispatcher.type")]
    public void Local_settings_from_another_node_are_ignored(string key) => Assert.Equal(
        Reference.Section().GetString(key), Plan(With(key, "memory")).Settings.Section.GetString(key));

    [Theory]
    [InlineData("akka.loglevel")]
    [InlineData("batch.of-a-later-version")]
    public void An_unknown_key_stops_a_node_and_no_client(string key)
    {
        AssertRefused("is not a known setting", () => Plan(With(key, "DEBUG")));
        var client = With(key, "DEBUG").ForClient("there");
        Assert.True(client.Akka.IsEmpty && !client.Section.HasPath(key));
    }

    [Theory]
    [InlineData("${HOME}")]
    [InlineData("\", include \"test.hocon\", data = \"x")]
    public void A_shared_value_is_never_parsed_as_HOCON(string text) =>
        Assert.Equal(text, With("partition", text).ForClient("there").Section.GetString("partition"));

    [Fact]
    public void A_damaged_answer_is_ignored_or_refused_or_still_usable()
    {
        const string marks = "\"{}[]:,.-0 19\\ax";
        var good = Told("algorithm = chain, protocol.chain.craq = on, batch.pace = 3ms").ToJson();
        var read = 0;
        Gen.Select(Gen.Int[0, good.Length - 4], Gen.Int[0, 2], Gen.Char[marks]).ForAll(1000, sample =>
        {
            var (at, removed, mark) = sample;
            var text = good.Remove(at, removed).Insert(at, mark.ToString());
            if (ClusterInfo.Parse(text) is { Epoch: not null } told)
            {
                read++;
                Assert.Equal(told.ToJson(), ClusterInfo.Parse(told.ToJson())!.ToJson());
                var fault = Record.Exception(() => Plan(told));
                Assert.True(fault is null or ConfigurationException, $"{text}\n{fault}");
            }
        });

        Assert.InRange(read, 50, 950);
        Assert.Null(ClusterInfo.Parse(good + new string(' ', ClusterInfo.MaxBytes)));
    }

    [Fact]
    public void The_cluster_description_lists_the_current_members()
    {
        var roster = RosterOf("");
        roster.UpdateMembers(
            new MembershipView([Member("2.1", 1, false), Member("2.2", 2, true), Member("2.3", 3, false)]));
        roster.SetEpoch(new Epoch(5, Ids("1.1 1.2 2.1")));

        Assert.Equal("1.1 1.2 2.1 2.2", string.Join(' ', roster.Current.Replicas.Select(static replica => replica.Id)));
        Assert.Equal(new Uri("http://127.0.0.1:81"), roster.Current.Replicas[2].Rest);
        Assert.Equal(new Uri("https://127.0.0.1:91"), ClusterInfo.Parse(roster.Current.ToJson())!.Replicas[2].Etcd);

        static MemberView Member(string id, int port, bool isReachable) =>
            new(ReplicaId.Parse(id), new UniqueAddress(At(port), 1), "Up", isReachable)
            {
                Rest = $"http://0.0.0.0:8{port}",
                Etcd = $"https://0.0.0.0:9{port}",
            };
    }

    [Fact]
    public void A_file_of_its_own_goes_in_front()
    {
        var file = Write("own.hocon", "paxi { admin = off, batch.pace = 5ms }, akka.loglevel = INFO");
        var settings = Plan(Told("admin = on, batch.pipeline = 3"), config: file).Settings;
        Assert.Equal(
            (false, "5ms", 3, "INFO"),
            (settings.Admin, settings.Section.GetString("batch.pace"), settings.Section.GetInt("batch.pipeline"), settings.Akka.GetString("akka.loglevel")));
    }

    [Fact]
    public void A_replica_that_could_never_become_a_voter_is_refused_before_it_starts()
    {
        var grid = Told("algorithm = wpaxos, grid.fn = 1");
        AssertRefused("--with", () => Plan(grid));
        Assert.Equal("1.1 1.2 1.3 2.1 2.2 2.3", string.Join(' ', Plan(grid, with: "2.3 2.2 1.1").Quorums.Members));
        AssertRefused("cannot change its members", () => Plan(Told("algorithm = paxos_groups")));
        AssertRefused("belongs to replica 1.2", () => Plan(Told(), port: 4212));
        AssertRefused("runs paxos, not abd", () => Plan(Told(), config: Write("own.hocon", "paxi.algorithm = abd")));
    }

    [Fact]
    public void A_newcomer_that_restarts_in_its_joint_epoch_asks_for_the_votes_again()
    {
        var before = new Epoch(3, Ids("1.1 1.2 1.3"));
        var told = Told() with { Epoch = before.ToJoint(Ids("1.1 1.2 1.3 2.1 2.2")) };

        Assert.Equal(before, Plan(told, with: "2.2").Start.Reported);
        Assert.Equal(told.Epoch, Plan(told, id: "1.2").Start.Reported);
    }

    [Theory]
    [InlineData("1.1 1.2 1.3", "1.2", false)]
    [InlineData("1.1 1.2 1.3", "1.1", true)]
    [InlineData("1.2 1.3", "1.2", true)]
    [InlineData("1.2 1.3", "1.3", false)]
    public void One_voter_founds_the_cluster_at_a_restart(string voters, string id, bool founds) =>
        Assert.Equal(founds, EntryActor.Founds(
            At(1), Plan(Told() with { Epoch = new Epoch(3, Ids(voters)) }, id).Start.Contacts));

    [Fact]
    public void A_restart_takes_new_settings_but_no_older_epoch_and_no_other_deployment()
    {
        var kept = Told() with { Deployment = 7, Epoch = new Epoch(3, Ids("1.1 1.2")) };
        var merged = SavedCluster.Merge(kept, Told("thrifty = on") with { Deployment = 7 })!;
        Assert.Equal((kept.Epoch, "on"), (merged.Epoch, merged.Settings["thrifty"]));
        Assert.Null(SavedCluster.Merge(kept, Told() with { Deployment = 8 }));
    }

    [Fact]
    public void A_restart_follows_a_cluster_that_has_enabled_or_disabled_TLS()
    {
        var plain = Told();
        var secure = plain with
        {
            Replicas = [.. plain.Replicas.Select(static replica =>
                replica with { Remote = replica.Remote.WithProtocol(ReplicaAddresses.Secure) })],
        };

        Assert.Equal(RemotesOf(secure), RemotesOf(SavedCluster.Merge(plain, secure)!));
        Assert.Equal(RemotesOf(plain), RemotesOf(SavedCluster.Merge(secure, plain)!));

        static string RemotesOf(ClusterInfo info) => string.Join(' ', info.Replicas.Select(static one => one.Remote));
    }

    private static void AssertRefused(string part, Action start) =>
        Assert.Contains(part, Assert.Throws<ConfigurationException>(start).Message, StringComparison.Ordinal);

    private static Deployment Plan(
        ClusterInfo told, string id = "2.1", int port = 1, string with = "", string? config = null)
    {
        var self = new ReplicaAddress(ReplicaId.Parse(id), At(port), null);
        var own = MachineSettings.Load(config, SettingsOverrides.None);
        var alone = SharedSettings.Create("here", [self], [], own);
        var request = new StartRequest(alone, Deployment.ProtocolOf(alone), self, StartTerms.OfOptions)
        {
            Known = told,
        };
        var plan = new StartPlan(StartDecision.Join, []) { Terms = request.Terms, JoinWith = Ids(with).Add(self.Id) };
        return new InheritingStart(request, own, NodeConsole.OfProcess()).Resolve(plan.Into(told, self.Id));
    }

    private static Akka.Actor.Address At(int port) => new Contact("", "127.0.0.1", port).Remote;

    private static ImmutableArray<ReplicaId> Ids(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static word => ReplicaId.Parse(word))];

    [Theory]
    [InlineData("", "00000000000000aa")]
    [InlineData("client.cluster-id = any", "any")]
    public void A_client_expects_the_cluster_that_handed_out_its_configuration(string paxi, string expected) =>
        Assert.Equal(
            expected, (Told(paxi) with { Deployment = 0xaa }).ForClient("test").Section.GetString("client.cluster-id"));

    [Theory]
    [InlineData("aa")]
    [InlineData("0000000000000000")]
    [InlineData("production")]
    public void A_cluster_id_that_is_none_is_refused(string id) => Assert.Contains(
        "it must be first-seen, any or a cluster ID", RefusedPaxi($"client.cluster-id = {id}"),
        StringComparison.Ordinal);

    [Fact]
    public void A_saved_address_follows_the_links_and_not_akka_cluster()
    {
        var roster = RosterOf("");
        var listed = roster.Current.Replicas[1];
        var elsewhere = listed.Remote.WithPort(9);
        var view = new MembershipView(
            [new MemberView(listed.Id, new UniqueAddress(elsewhere, 1), "Up", true) { Rest = "http://host:10" }]);
        roster.UpdateMembers(view);
        Assert.Equal(listed, roster.Current.Find(listed.Id));

        roster.Move(listed.Id, elsewhere);
        roster.UpdateMembers(view);

        Assert.Equal(
            new ReplicaAddress(listed.Id, elsewhere, new Uri("http://host:10")), roster.Current.Find(listed.Id));
    }

    [Fact]
    public void A_restart_does_not_take_the_address_of_a_replaced_machine_that_answers()
    {
        var answer = Told();
        var kept = answer with
        {
            Epoch = new Epoch(5, answer.Epoch!.Voters),
            Replicas = answer.Replicas.SetItem(0, answer.Replicas[0] with { Remote = At(9) }),
        };

        Assert.Equal(At(9), SavedCluster.Merge(kept, answer)!.Find(answer.From)!.Remote);
    }

    [Theory]
    [InlineData(3, "1.1 1.2", "1.2 1.3", false, false)] // 1.1 was removed while it was down.
    [InlineData(5, "1.2 1.3", "1.2 1.3", false, false)] // 1.1 knows of its removal.
    [InlineData(7, "1.2 1.3", "1.1 1.2", false, false)] // 1.1 was removed while this node was down.
    [InlineData(3, "1.1 1.2", "1.1 1.2", true, false)] // 1.1 was replaced.
    [InlineData(5, "1.1 1.2", "1.1 1.2", true, false)] // 1.1 has moved.
    [InlineData(5, "1.1 1.2", "1.1 1.2", false, true)]
    [InlineData(7, "1.1 1.2", "1.1 1.2", true, true)] // The replacement of 1.1 answers.
    [InlineData(7, "1.1 1.2", "1.2 1.3", false, true)] // 1.1 was added while this node was down.
    public void A_restart_takes_settings_only_from_a_current_voter(
        int epoch, string voters, string savedVoters, bool hasOtherAddress, bool takesSettings)
    {
        var answer = Told("thrifty = on") with { Epoch = new Epoch(epoch, Ids(voters)) };
        var kept = Told() with { Epoch = new Epoch(5, Ids(savedVoters)) };
        if (hasOtherAddress)
        {
            kept = kept with { Replicas = kept.Replicas.SetItem(0, kept.Replicas[0] with { Remote = At(9) }) };
        }

        Assert.Same((takesSettings ? answer : kept).Settings, SavedCluster.Merge(kept, answer)!.Settings);
    }

    private ClusterInfo With(string key, string value) =>
        ClusterInfo.Parse(
            (Told() with { Settings = ImmutableSortedDictionary<string, string>.Empty.Add(key, value) }).ToJson())!;

    private ClusterInfo Told(string paxi = "") => ClusterInfo.Parse(RosterOf(paxi).Current.ToJson())!;

    private AddressBook RosterOf(string paxi)
    {
        var settings = LoadPaxi(paxi);
        var roster = new AddressBook(
            settings, Deployment.Of(settings).Protocol, settings.Ids[0], null, settings.Ids[0]);
        roster.SetEpoch(new Epoch(1, settings.Ids));
        return roster;
    }
}
