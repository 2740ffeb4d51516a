using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Cli;
using Paxi.Node.Hosting;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>
/// Servers whose files have only an ID, an address and seed nodes. <see cref="Starts.StartScenarios"/> has what also
/// applies to embedded replicas.
/// </summary>
[Trait("Category", "processes")]
public sealed class SeedNodeTests : IAsyncLifetime
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(120);
    private static readonly HttpClient s_http = new() { Timeout = s_timeout };

    private readonly string _data = Directory.CreateTempSubdirectory("paxi-seeds-").FullName;
    private readonly int[] _ports = [.. FreePorts.Take(4)];
    private readonly Dictionary<int, (Task Run, CancellationTokenSource Stop, RecordingConsole Log)> _nodes = [];

    private Uri Key => new($"http://127.0.0.1:{_ports[0]}/k");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync([.. _nodes.Keys]);
        Directory.Delete(_data, recursive: true);
    }

    [Fact]
    public async Task A_member_restarts_without_its_saved_settings()
    {
        await StartTwoAsync("paxi.algorithm = wpaxos");
        Assert.Contains("set paxi.join-with", $"{_nodes[2].Log}", StringComparison.Ordinal);
        await StopAsync(2);
        await File.WriteAllTextAsync(Path.Combine(_data, "2.1", "deployment.json"), "{");

        Start(2, seeds: [1]);

        await UntilPrintedAsync(2, "is damaged");
        await UntilPrintedAsync(2, "votes:");
    }

    [Fact]
    public async Task The_founder_can_leave_the_seed_nodes_and_move()
    {
        await StartTwoAsync("");
        await StopAsync(1);
        Start(1, seeds: [2]);
        await UntilPrintedAsync(1, "ready");
        Assert.DoesNotContain("is ignored", $"{_nodes[1].Log}", StringComparison.Ordinal);

        await StopAsync(1);
        _ports[1] = _ports[3];

        Start(1, seeds: [1, 2], $"paxi {{ http-address = \"http://{Key.Authority}\", client.timeout = 90s }}");

        await UntilPrintedAsync(2, "now sends to");
        await UntilPrintedAsync(1, "votes:");
        (await s_http.PutAsync(Key, new StringContent("moved"))).EnsureSuccessStatusCode().Dispose();
    }

    [ExtendedFact]
    public async Task All_nodes_can_change_from_IP_addresses_to_names()
    {
        const string Named = "akka.remote.dot-netty.tcp.public-hostname = localhost\npaxi.client.timeout = 90s";
        await StartTwoAsync("");
        await StopAsync(1, 2);

        Start(1, seeds: [1, 2], WithHttp(Named));
        Start(2, seeds: [1, 2], Named);

        await UntilPrintedAsync(1, "votes:");
        (await s_http.PutAsync(Key, new StringContent("named"))).EnsureSuccessStatusCode().Dispose();
    }

    [Fact]
    public async Task Nodes_without_REST_report_their_status_and_warnings_name_their_own_file()
    {
        await StartTwoAsync(
            "akka { actor.provider = cluster, cluster.roles = [web] }",
            member: "akka.cluster { roles = [web], min-nr-of-members = 2 }");
        var listed = string.Concat(_nodes.Keys.Select(
            zone => $"paxi.address.\"{zone}.1\" = \"akka.tcp://paxi@127.0.0.1:{_ports[zone]}\"\n"));
        await using var cluster = new ClusterAccess(PaxiSettings.Parse("client", listed, SettingsOverrides.None));
        using var api = cluster.CreateAdmin(s_timeout);

        var answers = await api.AskAllAsync(cluster.Settings.Replicas, AdminCalls.Status, default);

        Assert.Equal([null, null], answers.Select(static answer => answer.Problem));
        var ignored = _nodes[1].Log.Lines.Where(static line => line.Contains("is ignored", StringComparison.Ordinal));
        Assert.Contains("akka.cluster.roles", Assert.Single(ignored), StringComparison.Ordinal);
        Assert.Contains("remove it from node.hocon", $"{_nodes[2].Log}", StringComparison.Ordinal);
        Assert.Contains("remove it (node.hocon)", $"{_nodes[2].Log}", StringComparison.Ordinal);
    }

    private string WithHttp(string settings) => $"{settings}\npaxi.http-address = \"http://{Key.Authority}\"";

    private async Task StartTwoAsync(string shared, string member = "")
    {
        Start(1, seeds: [1], shared);
        Start(2, seeds: [1], member);
        var founder = AtOption.Choose($"127.0.0.1:{_ports[1]}", null, null)!;
        var request = new BootstrapRequest { ConfirmsSingleVoter = true };
        Assert.True((await BootstrapClient.RunAsync(founder, request, s_timeout, CancellationToken.None)).IsCreated);
        await UntilPrintedAsync(2, "votes:");
    }

    private void Start(int zone, int[] seeds, string more = "")
    {
        var list = string.Join(',', seeds.Select(seed => $"\"akka.tcp://paxi@localhost:{_ports[seed]}\""));
        var settings = PaxiSettings.Parse("node.hocon", $$"""
            paxi.id = "{{zone}}.1"
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = {{_ports[zone]}} }
            akka.cluster.seed-nodes = [{{list}}]
            {{more}}
            """, new SettingsOverrides { Data = _data });
        var stop = new CancellationTokenSource();
        var log = new RecordingConsole();
        var id = settings.Ids.Single(listed => listed.Zone == zone);
        _nodes.Add(zone, (NodeHost.RunServerAsync(settings, id, null, log, stop.Token), stop, log));
    }

    private Task StopAsync(params int[] zones) => Task.WhenAll(zones.Select(async zone =>
    {
        _nodes.Remove(zone, out var node);
        using var stop = node.Stop;
        await stop.CancelAsync();
        await Task.WhenAny(node.Run);
    }));

    private Task UntilPrintedAsync(int zone, string text) => new Polling(s_timeout)
    {
        GivesUp = () => _nodes.Values.Any(static node => node.Run.IsCompleted),
        Report = failure => Task.FromResult(
            string.Join("\n\n", [failure, .. _nodes.Values.Select(static node => $"{node.Log}{node.Run.Exception}")])),
    }.UntilAsync(() => _nodes[zone].Log.ToString().Contains(text, StringComparison.Ordinal), $"{zone} prints {text}");
}
