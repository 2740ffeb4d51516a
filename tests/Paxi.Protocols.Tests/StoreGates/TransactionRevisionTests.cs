using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;
using Xunit;
using StoreClient = Paxi.Actors.Store.StoreClient;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>A revision in a result is that of its key, or no guard accepts it.</summary>
[Trait("Category", "medium")]
public sealed class TransactionRevisionTests
{
    private static readonly ClusterOptions s_new = new() { Zones = 3, Nodes = 1, IsNew = true };
    private static readonly Conditional s_claim = new([], [new Put("claim", "ann"), new Put("job", "running")], []);

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public void Each_write_returns_the_revision_of_its_key(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_new);
        foreach (var key in (string[])["sum", "sum", "gone", "gone", "gone"])
        {
            store.Do<PutResult>(new Put(key, "1"));
        }

        var nested = new Conditional(
            [Condition.Absent("sum")], [new Put("other", "v")], [new Add("sum", 1), Read("sum")]);
        var results = store.Do<ConditionalResult>(
            new Conditional([], [new Put("claim", "ann"), nested, new DeleteRange(KeyRange.Of("gone"))], [])).Results;

        var inner = Assert.IsType<ConditionalResult>(results[1]).Results;
        Assert.Equal(store.Do<ScanResult>(Read("gone")).Revision, results[2].Revision);
        Assert.All(inner, result => Assert.True(Holds(store, Condition.ModifiedAt("sum", result.Revision))));
        var guard = Condition.ModifiedAt("claim", results[0].Revision);
        Assert.True(Holds(store, guard));
        store.Do<DeleteResult>(new DeleteRange(guard.Range));
        Assert.False(Holds(store, guard));
        store.AssertSound();
    }

    [Fact]
    public void Before_the_upgrade_is_finished_a_guard_on_such_a_write_is_refused()
    {
        using var store = new StoreCluster("wpaxos", s_new with { SupportedLevel = Epoch.WriteRevisionsLevel - 1 });

        var several = store.Do<ConditionalResult>(s_claim);
        var single = store.Do<ConditionalResult>(new Conditional([], [new Put("claim", "bob")], []));

        AssertRefused(store, Condition.ModifiedAt("claim", several.Results[0].Revision));
        Assert.True(Holds(store, Condition.ModifiedAt("claim", single.Results[0].Revision)));
        store.AssertSound();
    }

    [Fact]
    public async Task Nothing_accepts_a_missing_revision()
    {
        using var store = new StoreCluster("wpaxos", start: StoreCluster.StartWithoutRevisions);
        store.Client.Execute(new Set("old", "v"));
        store.RestartWithRevisions();
        var client = new StoreClient((sent, _) => Task.FromResult(store.Client.Execute(sent)), TimeProvider.System);
        var page = await client.ScanPageAsync(new Scan(KeyRange.All), default);
        var old = store.Do<ScanResult>(Read("old"));
        long[] revisions =
        [
            store.Do<ConditionalResult>(s_claim).Revision, page.Revision, page.Entries[0].ModRevision, old.Revision,
            old.Entries[0].ModRevision, old.Entries[0].CreateRevision,
            (await client.DeleteRangeAsync(KeyRange.Prefix("none/"), default)).Revision,
        ];

        foreach (var revision in revisions)
        {
            AssertRefused(store, Condition.ModifiedAt("absent", revision));
            AssertRefused(store, Condition.CreatedAt("absent", revision));
            AssertRefused(store, Condition.ModifiedAt("absent", revision + 1) with { Relation = Relation.Less });
            var refused = Assert.Throws<StoreRefusedException>(() =>
                client.Watches.BatchesAsync(KeyRange.Of("old"), new() { FromRevision = revision + 1 }, default));
            Assert.Contains(MissingRevisions.Rule, refused.Message, StringComparison.Ordinal);
        }

        Assert.Equal(0, store.Do<ScanResult>(Read("absent")).Revision);
        Assert.NotEmpty(
            (await client.ScanPageAsync(new Scan(KeyRange.All) { Revision = page.Revision }, default)).Entries);
    }

    /// <summary>That client takes any further bytes for a damaged result.</summary>
    [Theory]
    [InlineData(false, "00010000")]
    [InlineData(true, "00010001")]
    public void A_client_of_the_previous_release_gets_no_revisions(bool adds, string expected)
    {
        using var store = new StoreCluster("wpaxos", s_new);
        var body = new WireWriter();
        body.Raw(StoreRequest.Mark);
        if (adds)
        {
            body.Byte((byte)StoreCode.Additions);
        }

        StoreOperation second = adds ? new Add("b", 1) : new Put("b", "1");
        KeyValueCodec.Write(new Conditional([], [new Put("a", "1"), second], []), body);

        var reply = store.Client.Execute(
            new Invoke(body.ToArray(), IsReadOnly: false) { Machine = MachineKind.Store });

        Assert.Equal(expected, Convert.ToHexString(reply.Value!.Value.Span));
    }

    private static Scan Read(string key) => new(KeyRange.Of(key));

    private static bool Holds(StoreCluster store, Condition guard) =>
        store.Do<ConditionalResult>(new Conditional([guard], [], [])).Succeeded;

    private static void AssertRefused(StoreCluster store, Condition guard) => Assert.Equal(
        MissingRevisions.Rule,
        store.Refused(new Conditional([], [], [new Conditional([guard], [], [])]), StoreFault.NoOrder));
}
