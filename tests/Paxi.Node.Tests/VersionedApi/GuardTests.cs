using System.Text.Json.Nodes;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>The same guards on every deployed protocol, in .NET and over HTTP.</summary>
[Trait("Category", "processes")]
public sealed class GuardTests(ApiReplicas replicas) : IClassFixture<ApiReplicas>
{
    public static TheoryData<string> Protocols => ["paxos", "raft", "wpaxos"];

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_guard_on_a_leadership_holds_exactly_while_it_lasts(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        var options = new LockOptions { TimeToLive = TimeSpan.FromHours(1) };
        var ann = await api.Client.ElectAsync("boss", "ann", options);
        var leader = (await api.Client.LeaderAsync("boss"))!;
        Assert.Equal(ann.Fence, leader.CreateRevision);
        Assert.Equal(leader.Key, (await api.Client.ObserveLeaderAsync("boss").FirstAsync()).Key);

        await ann.ProclaimAsync("ann at work");
        await AssertLastsAsync(true, leader.CreateRevision);
        await AssertLastsAsync(false, ann.Fence + 1);
        await AssertLastsAsync(false, ann.Fence - 1);

        await ann.DisposeAsync();
        await AssertLastsAsync(false, ann.Fence);

        await using var bob = await api.Client.ElectAsync("boss", "bob", options);
        await AssertLastsAsync(false, ann.Fence);
        leader = (await api.Client.LeaderAsync("boss"))!;
        await AssertLastsAsync(true, bob.Fence);
        await AssertLastsAsync(false, ann.Fence);

        async Task AssertLastsAsync(bool expected, long fence)
        {
            Condition[] lasts = [Condition.CreatedAt(leader.Key, fence)];
            var result = await api.Client.TransactIfAsync(lasts, [new Put("w", "v")], [new Conditional(lasts, [], [])]);
            var answer = await api.ExpectAsync(200, $$"""POST txn {"if": [{"lock": "boss", "fence": {{fence}} }]}""");
            Assert.Equal((expected, expected), (result.Succeeded, (bool)answer["succeeded"]!));
            Assert.True(expected || result.Results is [ConditionalResult { Succeeded: false }]);
        }
    }

    [Fact]
    public async Task Other_uses_of_the_entry_of_a_leader_are_refused_without_a_total_order()
    {
        var api = await replicas.OfAsync("wpaxos");
        await using var leadership = await api.Client.ElectAsync("chief", "ann");
        var leader = (await api.Client.LeaderAsync("chief"))!;
        Condition[] guards =
        [
            Condition.Present(leader.Key), Condition.Holds(leader.Key, leader.Value),
            Condition.ModifiedAt(leader.Key, leader.ModRevision),
            Condition.CreatedAt(leader.Key, (await api.Client.GetEntryAsync(leader.Key))!.CreateRevision),
        ];

        foreach (var guard in guards)
        {
            var refused = await Assert.ThrowsAsync<StoreRefusedException>(
                () => api.Client.TransactIfAsync([guard], []));
            Assert.Contains("Condition.CreatedAt(leader.Key, fence)", refused.Message, StringComparison.Ordinal);
        }

        var leased = new Put("attached", "v") { Lease = leader.Lease };
        var notAttached = await Assert.ThrowsAsync<StoreRefusedException>(() => api.Client.PutAsync(leased));
        Assert.Equal(StoreFault.NoSuchLease, notAttached.Fault);
    }

    [Fact]
    public async Task No_watch_starts_after_a_batch_without_a_revision()
    {
        var client = (await replicas.OfAsync("wpaxos")).Client;
        var batch = await client.WatchBatchesAsync(KeyRange.Of("k"), new()).FirstAsync();

        Assert.Throws<StoreRefusedException>(
            () => client.WatchBatchesAsync(KeyRange.Of("k"), new() { FromRevision = batch.Revision + 1 }));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Each_write_of_a_transaction_has_its_revision(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        await api.ExpectAsync(204, "PUT kv/t/gone old");

        var answer = await api.ExpectAsync(200, """
            POST txn {"then": [{"op": "put", "key": "t/put", "value": "v"}, {"op": "add", "key": "t/sum"},
                               {"op": "delete", "key": "t/gone"}]}
            """);

        List<long> expected = [];
        foreach (var key in (string[])["t/put", "t/sum", "t/gone"])
        {
            expected.Add((await api.Client.ScanPageAsync(new Scan(KeyRange.Of(key)))).Revision);
        }

        Assert.Equal(expected, answer["results"]!.AsArray().Select(RevisionOf));
        await api.ExpectAsync(501, """POST txn {"if": [{"key": "t/gone", "revision": -1000000}]}""");
        await api.ExpectAsync(400, """POST txn {"if": [{"lock": "boss", "fence": 0}]}""");

        static long RevisionOf(JsonNode? result) => (long)result!["revision"]!;
    }
}
