using Paxi.Actors.Clients;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>An <see cref="InterceptedApi"/> stands for the other replica, at which an attempt fails.</summary>
[Trait("Category", "processes")]
public sealed class RepeatedAcquisitionTests(ApiReplicas replicas) : IClassFixture<ApiReplicas>
{
    private const string Options = "?ttl=1h&id=0123456789abcdef";

    public static TheoryData<string> Protocols => ["paxos", "wpaxos"];

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Only_the_same_request_of_the_same_user_gets_the_handle_again(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        var held = await api.ExpectAsync(201, $"POST lock/same{Options}");
        var waiting = api.ExpectAsync(201, "POST lock/same?wait=90");
        await UntilQueuedAsync(api, "same");
        Assert.Equal(held, await api.SendAsync($"POST lock/same{Options}"));
        Assert.Equal(held, await api.SendAsync($"POST lock/same{Options}&wait=1h"));

        await api.ExpectAsync(409, $"POST lock/same{Options}0");
        await api.ExpectAsync(409, $"POST lock/same{Options}&wait=50ms other");
        using var other = new InterceptedApi(api.Client.SendAsync, protocol == "paxos");
        Assert.Equal("409", await other.SendAsync("POST", $"lock/same{Options}", new Caller("other", Permissions.All)));

        await api.ExpectAsync(200, "PUT lock/same", held.LockHeader);
        await api.ExpectAsync(204, "PUT kv/guarded v", held.LockHeader);
        await api.ExpectAsync(204, "DELETE lock/same", held.LockHeader);
        await api.ExpectAsync(204, "DELETE lock/same", (await waiting).LockHeader);
        await api.ExpectAsync(410, "PUT kv/guarded v", held.LockHeader);
        await api.ExpectAsync(404, "GET lock/same");
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_waiter_continues_after_its_replica_has_died(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        var held = await api.ExpectAsync(201, "POST lock/dead?ttl=1h");
        await using (var client = PaxiClient.Connect(api.Cluster.Settings))
        {
            using var dying = new InterceptedApi(client.SendAsync, protocol == "paxos");
            _ = dying.SendAsync("POST", $"lock/dead{Options}&wait=90");
            await UntilQueuedAsync(api, "dead");
        }

        await api.ExpectAsync(204, "DELETE lock/dead", held.LockHeader);
        await api.ExpectAsync(201, $"POST lock/dead{Options}");
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task An_attempt_that_gives_up_does_not_release_what_its_repetition_holds(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        var held = await api.ExpectAsync(201, "POST lock/late?ttl=1h");
        using var aborted = new CancellationTokenSource();
        using var slow = new InterceptedApi(DelayNewsAsync, protocol == "paxos");
        var first = slow.SendAsync("POST", $"lock/late{Options}&wait=90", aborted: aborted.Token);
        await UntilQueuedAsync(api, "late");
        await api.ExpectAsync(204, "DELETE lock/late", held.LockHeader);
        await api.Cluster.UntilAsync("it holds", async () => (await api.SendAsync("GET lock/late")).Status == 200);

        var repeated = await api.ExpectAsync(201, $"POST lock/late{Options}");
        await aborted.CancelAsync();
        await Task.WhenAny(first);
        await api.ExpectAsync(200, "PUT lock/late", repeated.LockHeader);

        // The first attempt does not learn that it holds the lock before its caller has left.
        async Task<Reply> DelayNewsAsync(Command command, CancellationToken cancellation)
        {
            var reply = await api.Client.SendAsync(command, cancellation);
            if (command is ReadChanges or Conditional { Then: [Put { Key: "late/.lock/state" }] })
            {
                await Task.WhenAny(Task.Delay(Timeout.Infinite, aborted.Token));
            }

            return reply;
        }
    }

    [Fact]
    public async Task A_key_that_is_not_named_after_its_lease_still_belongs_to_it_and_to_its_queue()
    {
        var api = await replicas.OfAsync("paxos");
        var held = await api.ExpectAsync(201, $"POST lock/named{Options}");
        await using var other = await api.Client.GrantLeaseAsync(TimeSpan.FromHours(1));
        var altered = held.LockHeader.Replace(held.LockHeader.Split('.')[1], $"{other.Id:x}");
        await api.ExpectAsync(410, "PUT lock/named", altered);

        var waiting = api.ExpectAsync(201, $"POST lock/named{Options}0&wait=90");
        await UntilQueuedAsync(api, "named");
        Assert.Contains("waiting", await api.Cluster.GetAsync(1, "_paxi/browse?prefix=named/"));
        await api.ExpectAsync(204, "DELETE lock/named", held.LockHeader);
        await waiting;
    }

    private static Task UntilQueuedAsync(ApiReplica api, string name) => api.Cluster.UntilAsync(
        "a request waits", async () => (await api.SendAsync($"GET list/{name}/"))["entries"]!.AsArray().Count == 2);
}
