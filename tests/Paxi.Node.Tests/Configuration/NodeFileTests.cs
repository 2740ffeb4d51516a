using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Xunit;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Node.Tests.Configuration;

public sealed class NodeFileTests : ConfigurationFiles
{
    private const string Tcp = "akka.remote.dot-netty.tcp";
    private const string Node = $"paxi.id = 1.1\n{Tcp} {{ hostname = 127.0.0.1, port = 1 }}\n";
    private const string Listed = "paxi.address.\"1.1\" = \"akka.tcp://paxi@127.0.0.1:1\"\n";
    private const string Self = "paxi@127.0.0.1:1";
    private const string Other = "paxi@127.0.0.1:2";

    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_other = new(2, 1);

    [Theory]
    [InlineData("hostname = A, port = 1", "a:1", "a:1")]
    [InlineData("hostname = a", "a:2552", "a:2552")]
    [InlineData("hostname = \"::1\", port = 1", "[::1]:1", "::1:1")]
    [InlineData("hostname = a, port = 1, public-hostname = \"\", public-port = 0", "a:1", "a:1")]
    [InlineData("hostname = 0.0.0.0, port = 1, public-hostname = b, public-port = 2", "b:2", "0.0.0.0:1")]
    public void The_address_comes_from_the_keys_of_akka(string keys, string advertised, string bound)
    {
        var settings = Load($"paxi {{ id = 4.10, http-address = \"http://c:3\" }}\n{Tcp} {{ {keys} }}");

        var self = Assert.Single(settings.Replicas);
        Assert.Equal($"4.10 akka.tcp://paxi@{advertised} http://c:3/", $"{self.Id} {self.Remote} {self.Rest}");
        Assert.Equal(bound, $"{PortCheck.RemotingHost(settings, self)}:{PortCheck.RemotingPort(settings, self)}");
    }

    [Fact]
    public void The_command_line_overrides_the_id() =>
        Assert.Equal(s_other, Load(Node, new SettingsOverrides { Id = s_other }).Ids.Single());

    [Fact]
    public void The_replicas_that_join_together_are_a_list() => Assert.Equal<ReplicaId>(
        [s_self, s_other], IdSettings.ReadJoinWith(Load($"{Node}paxi.join-with = [\"1.1\", 2.1]").Section));

    [Theory]
    [InlineData("paxi.id = none", "paxi.id is missing")]
    [InlineData("paxi.id = 1", "it must be ZONE.NODE")]
    [InlineData("paxi.join-with = [4]", "it must be a list of IDs")]
    [InlineData("paxi.initial-voters = auto", "seed-nodes, which is the default, or a list")]
    [InlineData("paxi.initial-voters = [1.1, 1.1]", "a list of different IDs")]
    [InlineData("paxi.http-address = 8080", "it must be http://HOST:PORT")]
    [InlineData($"{Listed}paxi.http-address = \"http://a:2\"", "paxi.http-address is a section")]
    [InlineData($"{Tcp}.port = 0", "set a fixed port")]
    [InlineData($"{Tcp}.port = 65536", "it must be 1 to 65535")]
    [InlineData($"{Tcp}.hostname = null", "hostname is missing")]
    [InlineData($"{Tcp}.hostname = \"a:1\"", "without a port")]
    [InlineData($"{Tcp}.hostname = 0.0.0.0", $"set {Tcp}.public-hostname")]
    public void A_mistake_is_reported_with_its_remedy(string line, string remedy) =>
        Assert.Contains(remedy, Refused(Node + line), StringComparison.Ordinal);

    [Theory]
    [InlineData("", $"set it to [\"akka.tcp://{Self}\"]")]
    [InlineData("shop@a:1", "so write \"akka.tcp://paxi@a:1\"")]
    [InlineData("paxi@a", "it must be akka.tcp://paxi@HOST:PORT")]
    [InlineData("paxi@0.0.0.0:1", "not a wildcard address")]
    public async Task Unusable_seed_nodes_stop_a_node_without_a_list(string seeds, string remedy)
    {
        var fault = await Assert.ThrowsAsync<ConfigurationException>(
            () => SeedList.ReadAsync(Load(Node + Seeds(seeds)), ResolveAsync));

        Assert.Contains(remedy, fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("shop@a:1")]
    public async Task A_list_ignores_the_seed_nodes_of_another_system(string seeds) =>
        Assert.Null(await SeedList.ReadAsync(Load(Listed + Seeds(seeds)), ResolveAsync));

    [Theory]
    [InlineData("paxi@a")]
    [InlineData("paxi@0.0.0.0:1")]
    [InlineData($"{Self} paxi@a")]
    public async Task A_mistyped_seed_node_stops_a_listed_node_only_if_it_is_empty(string seeds)
    {
        var file = Listed + Seeds(seeds);

        await Assert.ThrowsAsync<ConfigurationException>(() => DecideAsync(file, saved: null, stored: null));
        Assert.Equal(StartStep.Restart, await DecideAsync(file, saved: null, new Epoch(1, [s_self])));
    }

    [Fact]
    public void A_client_needs_no_id() => Assert.True(SettingsLoader
        .Load(Write("node.hocon", $"{Node}paxi.id = none"), SettingsOverrides.None, anySystem: true).IsNodeFile);

    [Fact]
    public void A_list_of_replicas_also_follows_join_with()
    {
        var settings = LoadPaxi("join-with = [1.3]");
        var request = new StartRequest(settings, Deployment.ProtocolOf(settings), settings.Replicas[0], new());

        Assert.Equal(new ReplicaId(1, 3), Assert.Single(request.JoinWith));
    }

    [Theory]
    [InlineData($"{Self} {Other}", 1)]
    [InlineData($"{Other} {Self}", 2)]
    public async Task Nodes_that_bootstrapped_together_restart_alike(string seeds, ushort foundersZone)
    {
        var file = $"{Node}{Seeds(seeds)}";
        var both = new Epoch(1, [s_self, s_other]);
        var saved = new ClusterInfo(
            s_self, new(foundersZone, 1), 7, both, Load(file).Replicas, SharedSettings.Of(Load(file), "x"));

        Assert.Equal(StartStep.RestartInheriting, await DecideAsync(file, saved, both));
    }

    [Fact]
    public async Task Seed_nodes_do_not_apply_to_a_list_of_voters() =>
        Assert.Null(await SeedList.ReadAsync(Load($"paxi {{\n{Three}\n}}\n{Seeds(Other)}"), ResolveAsync));

    [Theory]
    [InlineData(Node, Self, true)]
    [InlineData(Node, $"paxi@localhost:1 {Other}", true)]
    [InlineData(Node, $"{Other} {Self}", false)]
    [InlineData(Node, "paxi@several:1", false)]
    [InlineData(Node, "paxi@unknown:1", false)]
    [InlineData(Listed, Other, false)]
    [InlineData(Listed, "paxi@localhost:1", true)]
    [InlineData($"{Listed}{Tcp} {{ hostname = 0.0.0.0, port = 2 }}\n", Other, true)]
    [InlineData($"{Listed}{Tcp}.hostname = 0.0.0.0\n", "paxi@0.0.0.0:1", true)]
    [InlineData($"{Node}{Tcp} {{ hostname = 0.0.0.0, public-hostname = a }}\n", Self, false)]
    public async Task A_node_recognizes_itself_as_the_first_seed_node(string file, string seeds, bool isFirst) =>
        Assert.Equal(isFirst, (await SeedList.ReadAsync(Load(file + Seeds(seeds)), ResolveAsync))!.IsFirst);

    [Theory]
    [InlineData(Node, Self)]
    [InlineData(Listed, Other)]
    public async Task A_node_with_data_restarts_the_way_it_first_started(string node, string seeds)
    {
        var file = node + Seeds(seeds);
        var grown = new Epoch(3, [s_self, s_other]);
        var saved = new ClusterInfo(s_self, s_self, 7, grown, Load(file).Replicas, SharedSettings.Of(Load(file), "x"));
        var joined = ClusterInfo.Parse((saved with { HasJoined = true }).ToJson());

        Assert.Equal(StartStep.Restart, await DecideAsync(file, saved: null, new Epoch(1, [s_self])));
        Assert.Equal(StartStep.Restart, await DecideAsync(file, saved, grown));
        Assert.Equal(StartStep.RestartInheriting, await DecideAsync(file, joined, grown));
    }

    [Theory]
    [InlineData("cluster.roles = [web]", "cluster.roles = [replica]", 1)]
    [InlineData("cluster.seed-nodes = [a]", "cluster.seed-nodes = []", 1)]
    [InlineData("cluster.roles = []", "cluster.roles = [replica]", 0)]
    [InlineData("cluster.min-nr-of-members = 3", "cluster.min-nr-of-members = 1", 0)]
    [InlineData("log-dead-letters = false", "log-dead-letters = off", 0)]
    [InlineData("actor.provider = \"Akka.Cluster.ClusterActorRefProvider, Akka.Cluster\"", "actor.provider=cluster", 0)]
    public void A_replaced_value_gets_one_warning(string written, string effective, int warnings) => Assert.Equal(
        warnings,
        ReplacedAkkaSettings
            .WarningsFor(Load($"{Listed}akka.{written}"), ConfigurationFactory.ParseString($"akka.{effective}"))
            .Count());

    [Fact]
    public void An_emptied_directory_is_not_claimed_before_the_protocol_is_known()
    {
        var own = System.IO.Directory.CreateDirectory(Path.Combine(Directory, $"{s_self}"));

        var found = NodeData.Read(Load(Node, new SettingsOverrides { Data = Directory }), Assert.Fail);

        Assert.Equal(JournalState.Empty, found.Journal);
        Assert.Empty(own.EnumerateFileSystemInfos());
    }

    private static string Seeds(string nodes)
    {
        var each = nodes.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return $"akka.cluster.seed-nodes = [{string.Join(',', each.Select(static node => $"\"akka.tcp://{node}\""))}]";
    }

    private static Task<IPAddress[]> ResolveAsync(string host) => Task.FromResult<IPAddress[]>(host switch
    {
        "127.0.0.1" => [IPAddress.Loopback],
        "localhost" => [IPAddress.IPv6Loopback, IPAddress.Loopback],
        "several" => [IPAddress.Loopback, IPAddress.Parse("127.0.0.2")],
        _ => throw new SocketException((int)SocketError.HostNotFound),
    });

    private async Task<StartStep> DecideAsync(string file, ClusterInfo? saved, Epoch? stored)
    {
        var settings = Load(file);
        var journal = stored switch
        {
            null => JournalState.Empty,
            { Voters.Length: 1 } => JournalState.OnlyVoter,
            _ => JournalState.Voter,
        };
        var seeds = await SeedList.ReadAsync(settings, ResolveAsync);
        return StartDecision.Of(seeds!.RequestOf(settings, new(journal, stored, saved), new()).Facts()).Step;
    }
}
