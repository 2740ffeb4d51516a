using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Xunit;
using static Paxi.Processes.Tests.EtcdUsers.MigratedKubernetes;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>An unmodified API server and controller manager with their data in Paxi.</summary>
[Trait("Category", "etcd-users")]
public sealed class KubernetesTests(MigratedKubernetes kubernetes) : IClassFixture<MigratedKubernetes>, IAsyncLifetime
{
    private ControlPlane Api => kubernetes.Api;

    public Task InitializeAsync() => kubernetes.StartAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [KubernetesFact]
    public async Task Kubernetes_continues_on_the_data_of_etcd()
    {
        Assert.Matches(@"^restored \d+ keys and [1-9]\d* leases? of etcd at revision \d+$", kubernetes.Restored);
        Assert.Equal(
            kubernetes.OldPods.Select(static pod => pod.ToJsonString()),
            (await Api.ListAsync(PodsOf("old"))).Select(static pod => pod.ToJsonString()));
        await Api.GetAsync($"{V1}/events/old");

        // The resource version from etcd is valid for exactly one update.
        var edited = kubernetes.OldMap.DeepClone();
        edited["data"] = new JsonObject { ["store"] = "paxi" };
        var updated = await Api.SendAsync(HttpMethod.Put, $"{V1}/configmaps/old", edited.ToJsonString());
        Assert.InRange(VersionOf(updated), VersionOf(edited) + 1, long.MaxValue);
        var stale = await Assert.ThrowsAsync<HttpRequestException>(
            () => Api.SendAsync(HttpMethod.Put, $"{V1}/configmaps/old", edited.ToJsonString()));
        Assert.Equal(HttpStatusCode.Conflict, stale.StatusCode);

        await kubernetes.ScaleAsync("old", 5);
        await Api.DeleteAsync($"{Deployments}/old");
        await Api.UntilCountAsync(PodsOf("old"), 0);
    }

    [KubernetesFact]
    public async Task The_loss_of_the_leader_loses_no_write_and_no_event()
    {
        const string Maps = "/api/v1/namespaces/kube-public/configmaps";
        await kubernetes.DeployAsync("web", 2);
        using var watch = await Api.WatchAsync(Maps, $"{VersionOf(await Api.GetAsync(Maps))}");
        var (created, names, goal) = (new ConcurrentDictionary<string, long>(), 0, int.MaxValue);
        var writers = Task.WhenAll(Enumerable.Range(0, 3).Select(_ => WriteAsync()));
        await Api.UntilAsync("the writers have begun", () => Task.FromResult(created.Count >= 20));

        await kubernetes.Store.WithoutLeaderAsync(async () =>
        {
            Volatile.Write(ref goal, created.Count + 40);
            await writers;
            await kubernetes.ScaleAsync("web", 6);
        });

        // A write whose outcome was unknown may be listed too.
        var listed = (await Api.ListAsync(Maps)).ToDictionary(NameOf, VersionOf);
        Assert.Empty(created.Except(listed));
        foreach (var (name, version) in listed.OrderBy(static map => map.Value))
        {
            var change = JsonNode.Parse(await watch.ReadLineAsync() ?? throw new IOException("the watch has ended"))!;
            Assert.Equal(
                ("ADDED", name, version),
                ((string)change["type"]!, NameOf(change["object"]!), VersionOf(change["object"]!)));
        }

        Task WriteAsync() => Api.UntilAsync("the writers have finished", async () =>
        {
            var name = $"map-{Interlocked.Increment(ref names)}";
            created[name] = VersionOf(await Api.CreateAsync(Maps, new { metadata = new { name } }));
            return created.Count >= Volatile.Read(ref goal);
        });
    }

    [KubernetesFact]
    public async Task The_largest_ConfigMap_is_stored_and_updated()
    {
        var (first, second) = (new string('a', 1 << 20), new string('b', 1 << 20));
        await Api.CreateAsync(
            $"{V1}/configmaps", new { metadata = new { name = "large" }, data = new { a = first } });
        await Api.PatchAsync($"{V1}/configmaps/large", new { data = new { a = second } });
        var listed = await Api.ListAsync($"{V1}/configmaps?fieldSelector=metadata.name%3Dlarge");
        Assert.True((string?)Assert.Single(listed)["data"]!["a"] == second);
    }

    /// <summary>The API server does this only if it trusts the progress notifications of its store.</summary>
    [KubernetesFact]
    public Task Consistent_lists_come_from_the_watch_cache() => Api.UntilAsync("a list came from the cache", async () =>
    {
        await Api.ListAsync($"{V1}/secrets");
        return Regex.IsMatch(await Api.TextAsync("/metrics"),
            """watch_cache_consistent_read_total\{fallback="false"[^}]*"secrets",success="true"\} [1-9]""");
    });

    [KubernetesFact]
    public async Task The_manifests_bootstrap_replace_a_volume_scale_and_restart()
    {
        await using var pods = new LocalPods(Api, "store");
        var labels = new Dictionary<string, string> { ["pod-security.kubernetes.io/enforce"] = "restricted" };
        await Api.CreateAsync("/api/v1/namespaces", new { metadata = new { name = "store", labels } });
        await pods.ApplyAsync("paxi.yaml");
        await Api.UntilAsync("the budget covers three pods", async () => (int?)(await Api.GetAsync(
            "/apis/policy/v1/namespaces/store/poddisruptionbudgets/paxi"))["status"]!["expectedPods"] == 3);
        await Api.UntilCountAsync("/api/v1/namespaces/store/pods", 3);
        await pods.LaunchAsync(0, 1, 2);
        await pods.ExecAsync(0, "bootstrap", "--config=/etc/paxi/cluster.hocon", "--timeout=120");
        await pods.UntilReadyAsync(0, 1, 2);
        await pods.ExecAsync(0, "put", "greeting", "hello", "--timeout=120");

        await pods.StopAsync(0, losesVolume: true);
        await pods.StartAsync(0);
        await pods.UntilOutputAsync(0, "1.1 votes:");

        await pods.ScaleAsync(4);
        await pods.StartAsync(3);
        await pods.UntilOutputAsync(3, "1.4 votes:");
        await pods.ScaleAsync(3);
        await pods.StopAsync(3, losesVolume: true);
        await pods.ExecAsync(0, "remove", "1.4", "--config=/etc/paxi/cluster.hocon");

        // After a power failure, the pod that was replaced and one other are a quorum.
        await Task.WhenAll(pods.StopAsync(0), pods.StopAsync(1), pods.StopAsync(2));
        await pods.StartAsync(0, 2);
        Assert.Equal("hello", await pods.ExecAsync(0, "get", "greeting", "--timeout=120"));
    }

    private static string NameOf(JsonNode item) => (string)item["metadata"]!["name"]!;

    private static long VersionOf(JsonNode item) =>
        long.Parse((string)item["metadata"]!["resourceVersion"]!, CultureInfo.InvariantCulture);
}
