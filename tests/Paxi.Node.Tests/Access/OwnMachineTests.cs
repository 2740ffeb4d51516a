using System.Net;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.Administration;
using Paxi.Node.Cli;
using Paxi.Node.Embedded;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.Cli;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Access;

/// <summary>Administration from addresses that a replica does not count as local.</summary>
[Trait("Category", "processes")]
public sealed class OwnMachineTests : CommandLineSpec
{
    private const string PortKey = "akka.remote.dot-netty.tcp.port";

    /// <summary>The address that a client on another machine announces. Nothing connects to it.</summary>
    private const string OtherMachine = "akka.remote.dot-netty.tcp.public-hostname = \"192.0.2.7\"";

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(100);

    [Fact]
    public async Task A_cluster_is_created_at_the_internal_port()
    {
        var inside = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(1, akka: $"{PortKey} = {inside}") { Bootstraps = false };
        await cluster.StartAsync(1);

        var ran = await RunAsync($"bootstrap --timeout 100 --at 127.0.0.1:{inside}");

        Assert.True(ran.Status == 0, ran.Error);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData(OtherMachine, false)]
    public async Task A_forbidden_request_is_repeated_over_loopback_where_the_replica_decides(string akka, bool isLocal)
    {
        var inside = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(1, "journal = memory", $"{PortKey} = {inside}");
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "k", "v");
        var replica = cluster.Settings.Replicas[0];
        var route = LoopbackRoute.Find(replica, replica.Remote.WithPort(inside))!;
        var settings = cluster.Settings with { Akka = akka };
        await using var channel = new AdminChannel(settings) { Loopback = AdminChannel.Over(route, settings) };
        using var admin = new AdminClient(new ReplicaApi(new HttpClient(new Forbidding()), s_timeout), channel);

        var answer = await admin.AskAsync(replica, AdminCalls.TransferLeadership(replica.Id), CancellationToken.None);

        Assert.Equal(isLocal ? AnswerKind.Done : AnswerKind.Forbidden, answer.Kind);
    }

    [Fact]
    public async Task A_client_on_another_machine_is_told_which_replica_forbids_it_and_may_ask_the_next()
    {
        await using var cluster = new TestCluster(1, "algorithm = wpaxos, journal = memory");
        await cluster.StartAsync(1);
        var replica = cluster.Settings.Replicas[0];
        await using var access = new ClusterAccess(cluster.Settings with { Akka = OtherMachine });
        using var admin = access.CreateAdmin(s_timeout);

        var answer = await admin.AskOverRemoteAsync(
            replica, static remote => remote.RaiseFloorsAsync(new(1, 1)), CancellationToken.None);

        Assert.Equal(AnswerKind.Forbidden, answer.Kind);
        Assert.StartsWith($"at 127.0.0.1:{replica.Remote.Port}, ", answer.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("epochs.changes = local", false)]
    public async Task A_user_with_the_permission_members_may_use_another_machine(string paxi, bool isAllowed)
    {
        var settings = $$"""
            admin = off
            access.token = secret
            access.users.replicas { token = secret, may = [replicate] }
            access.users.operator { token = operator, may = [read, members] }
            {{paxi}}

            """;
        await using var cluster = new TestCluster(1, settings) { Bootstraps = false };
        await cluster.StartAsync(1);
        var replica = cluster.Settings.Replicas[0];
        var desk = Write("desk.hocon", $$"""
            paxi { access.token = operator, address."1.1" = "{{replica.Remote}}" }
            {{OtherMachine}}

            """);
        await using var channel = new AdminChannel(PaxiSettings.Load(desk, SettingsOverrides.None));
        var connection = await channel.ConnectAsync(replica, s_timeout, CancellationToken.None);

        var refusal = await Record.ExceptionAsync(() => connection.AskAsync<BootstrapAnswer>(
            AdminOperation.Bootstrap, BootstrapRequest.Instance, s_timeout, CancellationToken.None));

        Assert.True(isAllowed ? refusal is null : refusal is AdminException { Outcome: AdminOutcome.Forbidden });
        await cluster.BootstrapAsync(cluster[1]);

        // The header marks the request as one from another machine.
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Add("Authorization", "Bearer operator");
        http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.7");
        foreach (var path in (string[])["/members?remove=1.9", "/members?leader=1.1", "/_paxi/quota?size=1g"])
        {
            using var answer = await http.PostAsync(new Uri(replica.Rest!, path), null);
            var body = await answer.Content.ReadAsStringAsync();
            Assert.True(isAllowed == (answer.StatusCode != HttpStatusCode.Forbidden), $"{path}: {body}");
        }
    }

    [Theory]
    [Trait("Category", "quick")]
    [InlineData("west:4211", "localhost:4211", true)]
    [InlineData("west:4211", "10.0.0.1:4211", false)]
    [InlineData("127.0.0.1:4211", "localhost:4211", false)]
    public void Only_another_address_on_loopback_is_a_route(string advertised, string contact, bool isRoute)
    {
        var replica = new ReplicaAddress(TestCluster.Id(1), Address.Parse($"akka.tcp://paxi@{advertised}"), null);

        Assert.Equal(isRoute, LoopbackRoute.Find(replica, Address.Parse($"akka.tcp://paxi@{contact}")) is not null);
    }

    private sealed class Forbidding : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.Forbidden) { Content = new StringContent("no") });
    }
}
