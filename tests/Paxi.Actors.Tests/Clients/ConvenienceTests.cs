using System.Text.Json;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>Text values, null arguments and times to live, with the client's methods and with Ask.</summary>
[Trait("Category", "medium")]
public sealed class ConvenienceTests
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);
    private static readonly Put s_expiring = new("k", "v") { TimeToLive = s_hour };

    [Fact]
    public void Untyped_arguments_select_bytes()
    {
        Assert.Equal(new Set("k", default), new Set("k", null));
        Assert.Equal(new Put("k", default), new(Key: "k", Value: null));
        Assert.Null(new CompareAndSet("k", default, default).Expected);
        Assert.Null(new CompareAndSet("k", null, "v").Expected);
        Assert.Null(new CompareAndSet("k", (byte[]?)null, null).Expected);
        Assert.NotNull(new CompareAndSet("k", Array.Empty<byte>(), null).Expected);
        Assert.NotNull(new CompareAndSet("k", ReadOnlyMemory<byte>.Empty, null).Expected);
    }

    [Fact]
    public void A_command_with_several_constructors_can_be_read_from_JSON() =>
        Assert.All<Command>([new Set("k", "v"), new CompareAndSet("k", "u", "v"), s_expiring], static command =>
        {
            var json = JsonSerializer.Serialize<object>(command);
            Assert.Equal(json, JsonSerializer.Serialize(JsonSerializer.Deserialize(json, command.GetType())));
        });

    [Fact]
    public async Task A_null_array_means_absent()
    {
        await using var replica = await StartAsync("paxos");
        var (client, value) = (replica.Client, new byte[1]);
        await client.SetAsync("empty", "");

        Assert.True((await client.CompareAndSetAsync("free", (byte[]?)null, value)).Swapped);
        Assert.False((await client.CompareAndSetAsync("empty", (byte[]?)null, value)).Swapped);
        Assert.False((await client.CompareAndSetAsync("empty", null, value)).Swapped);
        Assert.False((await client.CompareAndSetAsync("empty", default, value, default)).Swapped);
        Assert.True((await client.CompareAndSetAsync("empty", ReadOnlyMemory<byte>.Empty, value)).Swapped);
        Assert.True((await client.CompareAndSetAsync("empty", new(value), value)).Swapped);
        Assert.True((await client.CompareAndSetAsync("empty", value.AsMemory(), value)).Swapped);
        Assert.Null(new CompareAndSet("k", (byte[]?)null, value).Expected);
        Assert.Equal(0, new CompareAndSet("k", new(value, 0, 0), value).Expected?.Length);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task Text_with_a_time_to_live_takes_one_call(string algorithm)
    {
        await using var replica = await StartAsync(algorithm);

        var called = await replica.Client.PutAsync("other", "café", s_hour);
        var asked = Assert.IsType<PutResult>((await AskAsync(replica, s_expiring)).Store);

        Assert.Distinct([0, called.GrantedLease, asked.GrantedLease]);
        Assert.Equal(called.GrantedLease, (await replica.Client.GetEntryAsync("other"))!.Lease);
        Assert.Equal(asked.GrantedLease, (await replica.Client.GetEntryAsync("k"))!.Lease);
        var read = await AskAsync(replica, new Get("other"));
        Assert.Equal("café", read.Text);
        Assert.Contains("Value = \"café\"", read.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invalid_request_is_answered_and_leaves_no_key_or_lease()
    {
        await using var replica = await StartAsync("paxos");
        object[] invalid =
        [
            "get k", new Get(null!), new Transact(null!), new Transact([null!]), new Conditional(null!, null!, null!),
            new Conditional([], [null!], []), new RenewLeases(null!), new SetAfter(null!, default, null!),
            s_expiring with { Key = null! }, s_expiring with { Lease = 1 }, new Conditional([], [], [s_expiring]),
            s_expiring with { TimeToLive = TimeSpan.Zero }, s_expiring with { TimeToLive = TimeSpan.MaxValue },
            new Conditional([], [s_expiring, new Put("other", "v") { TimeToLive = 2 * s_hour }], []),
        ];

        foreach (var request in invalid)
        {
            Assert.Equal(Outcome.Failed, (await AskAsync(replica, request)).Outcome);
        }

        Assert.IsType<Reply>(await ((PaxiClient)replica.Client).Actor.Ask("get k", TimeSpan.FromSeconds(90)));
        Assert.False((await replica.Client.TransactIfAsync([Condition.Present("k")], [s_expiring])).Succeeded);
        await AskAsync(replica, new Delete("a write that follows the revocations"));
        Assert.True((await AskAsync(replica, new GetStoreStatus())).Store is StoreStatus { Keys: 0, Leases: 0 });
    }

    [Fact]
    public void An_unanswered_grant_is_a_failure_but_an_unanswered_put_is_unknown()
    {
        var silence = Replies.Unknown("timed out");
        Assert.Equal(Outcome.Failed, ExpiringWrite.Of(s_expiring, new Random(1))!.OnReply(silence)!.Outcome);

        var write = ExpiringWrite.Of(s_expiring, new Random(1))!;
        write.OnReply(new Reply { Outcome = Outcome.Done, Store = new LeaseResult(7, s_hour, s_hour, []) });
        Assert.Equal(s_expiring with { TimeToLive = null, Lease = 7 }, write.Next);
        Assert.Same(silence, write.OnReply(silence));
    }

    private static Task<InMemoryReplica> StartAsync(string algorithm) =>
        InMemoryReplica.StartAsync(ProtocolList.Find(algorithm), settings: "client.timeout = 60s");

    private static Task<Reply> AskAsync(InMemoryReplica replica, object request) =>
        ((PaxiClient)replica.Client).Actor.Ask<Reply>(request, TimeSpan.FromSeconds(90));
}
