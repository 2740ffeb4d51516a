using System.Collections.Concurrent;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Node.Hosting;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>A few nodes in this process on ports of their own, with a directory that goes away with them.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    private const string Defaults = " admin = on\n";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);

    private readonly SortedDictionary<int, ReplicaNode> _nodes = [];
    private readonly HttpClient _http = new() { Timeout = WaitTimeout };
    private bool _hasBootstrapped;

    /// <param name="zoneSize">The nodes fill one zone after another.</param>
    public TestCluster(
        int nodes, string paxi = "", string akka = "", string host = "127.0.0.1", int? lastPort = null,
        int zoneSize = int.MaxValue)
    {
        int[] ports = [.. FreePorts.Take(2 * nodes)];
        ports[nodes - 1] = lastPort ?? ports[nodes - 1];
        var addresses = new ClusterAddresses(ports, zoneSize, host);
        File.WriteAllText(ConfigurationFile, addresses.Configuration(Defaults + paxi) + akka + "\n");
        Settings = PaxiSettings.Load(ConfigurationFile, new SettingsOverrides { Data = Data });
    }

    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("paxi-hosting-").FullName;

    public string Data => Path.Combine(Directory, "data");

    public string ConfigurationFile => Path.Combine(Directory, "cluster.hocon");

    public PaxiSettings Settings { get; }

    public RecordingConsole Console { get; } = new();

    public ConnectionBudget? Budget { get; init; }

    /// <summary>Whether the cluster is created when all listed nodes run for the first time.</summary>
    public bool Bootstraps { get; init; } = true;

    public ReplicaNode this[int node] => _nodes[node];

    public static ReplicaId Id(int node) => new(1, (ushort)node);

    public Task StartAsync(params int[] nodes) => StartAsync(Settings, nodes);

    /// <summary>Nodes whose file differs from that of the others.</summary>
    public async Task StartAsync(PaxiSettings settings, params int[] nodes)
    {
        var deployment = StartingDeployment.Of(settings, nodes.Select(AddressOf), joins: false);
        foreach (var node in nodes)
        {
            var self = AddressOf(node);
            _nodes[node] = new ReplicaNode(
                deployment, self, NodeStores.Open(deployment, [self])[0], Console, Budget);
        }

        await Task.WhenAll(nodes.Select(node => this[node].StartAsync(CancellationToken.None)));

        // Replicas with journals in memory need no request.
        var areAllRunning = !settings.Ids.Except(_nodes.Values.Select(static node => node.Id)).Any();
        if (Bootstraps && areAllRunning && !_hasBootstrapped && settings.Journal != JournalKind.Memory)
        {
            _hasBootstrapped = true;

            // The later requests only wait until each node has stored the first epoch, so that a test may stop any.
            foreach (var node in _nodes.Values)
            {
                await BootstrapAsync(node);
            }
        }
    }

    /// <summary>Waits until the node's cluster exists. The node's access rules do not apply.</summary>
    public async Task BootstrapAsync(ReplicaNode node)
    {
        var replica = await node.System.ActorSelection("/user/replica").ResolveOne(WaitTimeout);
        var outcome = await BootstrapCall.RunAsync(
            () => new ReplicaAdmin(replica, WaitTimeout).BootstrapAsync(BootstrapRequest.Instance), WaitTimeout,
            CancellationToken.None);
        Assert.True(outcome.Exists, $"{outcome.Problem}\n{Console}");
    }

    /// <summary>As when its process is killed, as far as that goes inside one: it does not leave the cluster.</summary>
    public async Task AbortAsync(int node)
    {
        var gone = this[node];
        _nodes.Remove(node);
        ((Akka.Actor.ExtendedActorSystem)gone.System).Abort();
        await gone.System.WhenTerminated;
        await gone.DisposeAsync();
    }

    public async Task StopAsync(int node)
    {
        var gone = this[node];
        _nodes.Remove(node);
        await gone.StopAsync();
        await gone.DisposeAsync();
    }

    public async Task<string> PutAsync(int node, string key, string value)
    {
        using var answer = await _http.PutAsync(Place(node, key), new StringContent(value));
        var body = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.IsSuccessStatusCode, body);
        return body;
    }

    public Task<string> GetAsync(int node, string path) => _http.GetStringAsync(Place(node, path));

    /// <summary>Waits for a condition. After a timeout, fails with each node's last view and with the log.</summary>
    public Task UntilAsync(string what, Func<Task<bool>> isSo) => new Polling(WaitTimeout)
    {
        // A node has 2 s to answer a query, which a busy machine can exceed.
        Ignores = static fault => fault is Akka.Actor.AskTimeoutException,
        Report = async failure =>
            $"{failure}\n{string.Join('\n', await Task.WhenAll(_nodes.Keys.Select(DescribeAsync)))}\n{Console}",
    }.UntilAsync(isSo, what);

    public Task UntilLedAsync() => UntilAsync("all agree on a leader", async () =>
    {
        var statuses = await Task.WhenAll(_nodes.Values.Select(static node => node.StatusAsync(CancellationToken.None)));
        var leaders = statuses.Select(static status => status.Find(KernelRoles.Gateway, "leader")).Distinct().ToList();
        return leaders is [not (null or "none")];
    });

    /// <summary>How a node sees the cluster: each member's id with its status.</summary>
    public async Task<string> MembersAsync(int node) =>
        string.Join(" ", (await this[node].MembersAsync(CancellationToken.None)).Members.Select(static member =>
            $"{member.Id}:{member.Status}{(member.Reachable ? "" : ":unreachable")}"));

    public Task UntilMembersAsync(int node, string members) => UntilAsync($"node {node} sees {members}", async () => await MembersAsync(node) == members);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Values.Select(static node => node.StopAsync()));
        foreach (var node in _nodes.Values)
        {
            await node.DisposeAsync();
        }

        _http.Dispose();
        System.IO.Directory.Delete(Directory, recursive: true);
    }

    private async Task<string> DescribeAsync(int node)
    {
        try
        {
            var members = await MembersAsync(node);
            var status = await this[node].StatusAsync(CancellationToken.None);
            return $"node {node} is {status.State} in epoch {this[node].Epoch.Number}, "
                + $"follows {status.Find(KernelRoles.Gateway, "leader") ?? "none"}, and sees [{members}]";
        }
        catch (Akka.Actor.AskTimeoutException)
        {
            return $"node {node} does not answer";
        }
    }

    private ReplicaAddress AddressOf(int node) => Settings.Find(Settings.Ids.Order().ElementAt(node - 1));

    private Uri Place(int node, string path) => new(AddressOf(node).Rest!, "/" + path);
}

/// <summary>Remembers what was said.</summary>
internal sealed class RecordingConsole : NodeConsole
{
    private readonly ConcurrentQueue<string> _lines = new();

    public IReadOnlyList<string> Lines => [.. _lines];

    public override void Line(string text) => _lines.Enqueue(text);

    public override void Error(string text) => _lines.Enqueue("! " + text);

    public override string ToString() => string.Join('\n', _lines);
}
