using System.Text.Json.Nodes;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>
/// A Kubernetes that ran on the installed etcd, and now runs on three replicas that were restored from its snapshot.
/// It starts at the first use, so that it costs nothing when the tests are skipped.
/// </summary>
public sealed class MigratedKubernetes : IAsyncLifetime
{
    public const string V1 = "/api/v1/namespaces/default";
    public const string Deployments = "/apis/apps/v1/namespaces/default/deployments";

    private Task? _started;

    internal ControlPlane Api { get; private set; } = null!;

    internal EtcdReplicas Store { get; private set; } = null!;

    /// <summary>The pods of the Deployment <c>old</c>, as Kubernetes listed them on etcd.</summary>
    internal JsonNode[] OldPods { get; private set; } = [];

    /// <summary>The ConfigMap <c>old</c>, as it was created on etcd.</summary>
    internal JsonNode OldMap { get; private set; } = null!;

    /// <summary>What <c>paxi restore</c> printed.</summary>
    internal string Restored { get; private set; } = "";

    public static string PodsOf(string deployment) => $"{V1}/pods?labelSelector=app%3D{deployment}";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_started is not null)
        {
            await Api.DisposeAsync();
            await Store.DisposeAsync();
        }
    }

    internal Task StartAsync() => _started ??= MigrateAsync();

    internal async Task DeployAsync(string name, int replicas)
    {
        var labels = new { app = name };
        var pod = new { metadata = new { labels }, spec = new { containers = new[] { new { name, image = name } } } };
        await Api.CreateAsync(Deployments, new
        {
            metadata = new { name },
            spec = new { replicas, selector = new { matchLabels = labels }, template = pod },
        });
        await Api.UntilCountAsync(PodsOf(name), replicas);
    }

    internal async Task ScaleAsync(string name, int replicas)
    {
        await Api.PatchAsync($"{Deployments}/{name}", new { spec = new { replicas } });
        await Api.UntilCountAsync(PodsOf(name), replicas);
    }

    private async Task MigrateAsync()
    {
        (Api, Store) = (new ControlPlane(), new EtcdReplicas());
        await using var etcd = new RealEtcd(FreePorts.Take(2));
        await etcd.UntilReadyAsync();
        await Api.StartAsync([etcd.Url], electsLeader: false);
        await DeployAsync("old", 3);
        OldPods = await Api.ListAsync(PodsOf("old"));
        OldMap = await Api.CreateAsync($"{V1}/configmaps", new { metadata = new { name = "old" } });

        // Kubernetes stores events with leases.
        await Api.CreateAsync(
            $"{V1}/events", new { metadata = new { name = "old" }, involvedObject = new { @namespace = "default" } });
        await Api.StopAsync();

        await Store.StartAsync();
        Restored = await Store.RestoreAsync(await etcd.SaveAsync());
        await etcd.KillAsync();
        await Api.StartAsync(Store.Endpoints, electsLeader: true);
    }
}

/// <summary>A test that is skipped without Kubernetes or etcd.</summary>
internal sealed class KubernetesFactAttribute : FactAttribute
{
    public KubernetesFactAttribute() =>
        Skip = new ProgramFactAttribute(ControlPlane.ApiServer, ControlPlane.ControllerManager, "etcd", "etcdctl").Skip;
}
