using Akka.Actor;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Node.Administration;
using Paxi.Node.Diagnosis;
using Paxi.Node.Etcd;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Hosting;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Access;

/// <summary>The procedures of the manual for access control, on replicas in this process.</summary>
[Trait("Category", "processes")]
public sealed class RunningClusterTests
{
    private const string Base = "algorithm = paxos, access.token = peer";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task A_rolling_restart_enables_access_control_and_no_open_replica_gets_back_in()
    {
        await using var cluster = new TestCluster(3, Base);
        await cluster.StartAsync(1, 2, 3);
        await cluster.UntilLedAsync();
        await cluster.StopAsync(1);
        await cluster.StartAsync(WithUsers(cluster, 1, "old"), 1);
        await UntilVerdictAsync(cluster, "every caller has full access through 1.2, 1.3");
        await UntilGaugeAsync(cluster, "paxi_access_control", 1, 0, 0);
        await cluster.PutAsync(2, "k", "v");
        await CheckJoinAsync(cluster, cluster.Settings.Replicas[1].Remote.ToString());
        await CheckJoinAsync(cluster, cluster.Settings.Replicas[1].Rest!.ToString());
        await Assert.ThrowsAsync<ConfigurationException>(
            () => CheckJoinAsync(cluster, cluster.Settings.Replicas[0].Remote.ToString()));
        await Assert.ThrowsAsync<ConfigurationException>(
            () => CheckJoinAsync(cluster, cluster.Settings.Replicas[0].Rest!.ToString()));

        await cluster.StopAsync(2);
        await cluster.StartAsync(WithUsers(cluster, 2, "stale"), 2);
        await UntilVerdictAsync(cluster, "every caller has full access through 1.3");
        Assert.False(cluster[3].Access.Protection.Excluded.IsCompleted);

        await cluster.StopAsync(3);
        await cluster.StartAsync(3);
        await cluster[3].Access.Protection.Excluded.WaitAsync(Timeout);
        await cluster.AbortAsync(3);
        await cluster.StartAsync(WithUsers(cluster, 3, "old"), 3);
        await UntilVerdictAsync(cluster, "the users, tokens or permissions are different at 1.2");
        await UntilGaugeAsync(cluster, "paxi_access_different_peers", 1, 2, 1);
        File.Delete(Path.Combine(cluster.Directory, "2.hocon"));
        cluster[2].Access.Reload();
        await UntilVerdictAsync(cluster, "no change of users takes effect at 1.2");
        WithUsers(cluster, 2, "old");
        cluster[2].Access.Reload();
        await UntilVerdictAsync(cluster, null);
        await UntilGaugeAsync(cluster, "paxi_access_different_peers", 0, 0, 0);

        await cluster.StopAsync(3);
        var refusal = await Assert.ThrowsAsync<ConfigurationException>(() => cluster.StartAsync(3));
        Assert.Contains("had access control", refusal.Message, StringComparison.Ordinal);
        await cluster.UntilAsync("a compaction no longer waits for the stopped voter", async () =>
        {
            var own = await cluster[1].System.ActorSelection($"/user/{ReplicaHandle.ReplicaName}")
                .Ask<ReplicaStatus>(StatusRequest.Instance, Timeout);
            var voters = cluster.Settings.Replicas;
            var asked = await Compactions.AskVotersAsync(
                voters[0], voters, voter => Task.FromResult(own with { Id = voter.Id }));
            return string.Join(' ', asked.Select(static status => status.Id)) == "1.1 1.2";
        });
    }

    [Fact]
    public async Task A_rotation_ends_the_watches_of_the_old_token_and_no_other()
    {
        var address = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        await using var cluster = new TestCluster(1, $"{Base}, journal = memory, etcd-address.\"1.1\" = \"{address}\"");
        await cluster.StartAsync(WithUsers(cluster, 1, "[old, new]"), 1);
        using var end = new CancellationTokenSource(Timeout);
        await using var client =
            new PaxiConnectionOptions { File = cluster.ConfigurationFile, Token = "old" }.Connect();
        await cluster.UntilAsync("revisions have begun", async () =>
            (await client.SendAsync(new Actors.Store.Put("k", default))).Outcome == Outcome.Done);
        await using var changes = client.WatchAsync("k", 1, end.Token).GetAsyncEnumerator(end.Token);
        Assert.True(await changes.MoveNextAsync());
        using var channel = GrpcChannel.ForAddress(address);
        using var revoked = await WatchAsync(channel, "old");
        using var kept = await WatchAsync(channel, "new");

        WithUsers(cluster, 1, "new");
        cluster[1].Access.Reload();

        await Assert.ThrowsAsync<RpcException>(() => revoked.ResponseStream.MoveNext().WaitAsync(end.Token));
        var denial = await Assert.ThrowsAnyAsync<PaxiException>(async () => await changes.MoveNextAsync());
        Assert.Contains("matches no user", denial.Message, StringComparison.Ordinal);
        var put = await new KV.KVClient(channel).PutAsync(new() { Key = ByteString.CopyFromUtf8("k") }, As("new"));
        Assert.True(await kept.ResponseStream.MoveNext(end.Token));
        Assert.Single(kept.ResponseStream.Current.Events);

        // A compaction need not wait for a watch that has read the revision, but must wait for the next one.
        var replica = cluster[1].System.ActorSelection($"/user/{ReplicaHandle.ReplicaName}");
        await WaitForWatchesAsync(put.Header.Revision, end.Token);
        end.CancelAfter(200);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => WaitForWatchesAsync(put.Header.Revision + 1, end.Token));

        Task WaitForWatchesAsync(long revision, CancellationToken cancellation) => Compactions.WaitForWatchesAsync(
            async token => [await replica.Ask<ReplicaStatus>(StatusRequest.Instance, token)], revision, cancellation);
    }

    private static Task CheckJoinAsync(TestCluster cluster, string address) =>
        JoinAccessCheck.RunAsync(
            cluster.Settings, "--join", Contact.ParseList("--join", address), CancellationToken.None);

    private static Metadata As(string token) => new() { { "token", token } };

    private static async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> WatchAsync(
        GrpcChannel channel, string token)
    {
        var call = new Node.Etcd.Messages.Watch.WatchClient(channel).Watch(As(token));
        await call.RequestStream.WriteAsync(new() { Create = new() { Key = ByteString.CopyFromUtf8("k") } });
        Assert.True(await call.ResponseStream.MoveNext());
        return call;
    }

    private static PaxiSettings WithUsers(TestCluster cluster, int node, string tokens)
    {
        var path = Path.Combine(cluster.Directory, $"{node}.hocon");
        File.WriteAllText(path, File.ReadAllText(cluster.ConfigurationFile) + $$"""
            paxi.access.users {
              replicas { token = peer, may = [replicate] }
              scraper { token = scraper, may = [monitor] }
              app { token = {{tokens}}, may = [read, write] }
            }
            """);
        return PaxiSettings.Load(path, new SettingsOverrides { Data = cluster.Data });
    }

    private static async Task UntilVerdictAsync(TestCluster cluster, string? cause)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", "scraper") } };
        using var admin = new AdminClient(new ReplicaApi(http), channel: null);
        await cluster.UntilAsync(cause ?? "the rules agree", async () =>
            await ClusterStatus.ReadAsync(cluster.Settings, admin, CancellationToken.None) is { Answering: 3 } status
            && ClusterVerdict.OfAccessRules(status)?.Cause == cause
            && AccessCheck.RulesDiffer(status) == (cause is not null));
    }

    private static async Task UntilGaugeAsync(TestCluster cluster, string name, params int[] values)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", "scraper") } };
        foreach (var (replica, value) in cluster.Settings.Replicas.Zip(values))
        {
            var line = $"{name}{{replica=\"{replica.Id}\"}} {value}";
            await cluster.UntilAsync(line, async () =>
                (await http.GetStringAsync(new Uri(replica.Rest!, "/metrics"))).Split('\n').Contains(line));
        }
    }
}
