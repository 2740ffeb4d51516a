using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The revisions of single keys in a cluster of a per-object protocol.</summary>
public sealed class KeyRevisionTests
{
    private static readonly byte[] Value = "v"u8.ToArray();
    private static readonly Scan Read = new(KeyRange.Of("k"));

    public static TheoryData<string> Protocols => ["wpaxos", "m2paxos", "kpaxos", "vpaxos", "wankeeper"];

    [Theory]
    [MemberData(nameof(Protocols))]
    [Trait("Category", "swarm")]
    public void Every_write_advances_the_revision_also_over_deletes_moves_and_restarts(string algorithm)
    {
        using var store = new StoreCluster(
            algorithm, new ClusterOptions { ZoneSizes = [3, 3], Settings = "snapshot.every-slots = 4" });
        Assert.Equal(2, store.Do<PutResult>(new Put("k", Value)).Revision);

        var far = store.Cluster.AddClient([store.Cluster.Replicas[^1]]);
        Send(store, far, new Set("k", Value), new CompareAndSet("k", Value, Value));
        Send(store, far, new CompareAndSet("k", null, Value));
        Send(store, far, new Transact([new Set("k", Value), new Set("other", Value), new Set("k", Value)]));
        Assert.Equal((2, 6, 5), Numbers(store));

        Send(store, far, new Delete("k"), new Delete("k"));
        store.Advance(3);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        store.Advance(5);
        Send(store, far, new Set("new", Value));
        Assert.Equal(2, store.Do<ScanResult>(new Scan(KeyRange.Of("new"))).Revision);
        Assert.Equal(7, store.Do<ScanResult>(Read).Revision);
        Send(store, far, new Set("k", Value));
        Assert.Equal((8, 8, 1), Numbers(store));
        Assert.False(store.Do<ConditionalResult>(PutIf(Condition.ModifiedAt("k", 2))).Succeeded);
        Assert.Equal(9, store.Do<ConditionalResult>(PutIf(Condition.ModifiedAt("k", 8))).Revision);
        store.AssertSound();
    }

    [Fact]
    public void A_key_from_before_has_no_revision_until_a_write_names_it()
    {
        using var store = new StoreCluster("wpaxos", new ClusterOptions { Settings = "store.revisions = off" });
        Send(store, store.Client, new Set("k", Value), new Set("k", Value));
        store.RestartWithRevisions();
        Assert.Equal((StoreResult.NoRevision, StoreResult.NoRevision, 1), Numbers(store));

        Assert.False(store.Do<ConditionalResult>(PutIf(Condition.ModifiedAt("k", 0))).Succeeded);
        Assert.Equal((1, 1, 1), Numbers(store));
        Assert.True(store.Do<ConditionalResult>(PutIf(Condition.ModifiedAt("k", 1))).Succeeded);
        Assert.Equal((1, 2, 2), Numbers(store));
    }

    [Fact]
    public void A_command_on_several_keys_reports_no_revision_of_its_own()
    {
        using var store = new StoreCluster("wpaxos");
        store.Do<PutResult>(new Put("k", Value));
        var result = store.Do<ConditionalResult>(
            new Conditional([Condition.ModifiedAt("k", 2)], [new Put("k", Value), new Put("b", Value), Read], []));

        Assert.Equal(StoreResult.NoRevision, result.Revision);
        Assert.Equal(3, ((ScanResult)result.Results[2]).Entries[0].ModRevision);
    }

    /// <summary>That cache grants a lease before it writes an entry that expires, and fails without it.</summary>
    [Theory]
    [MemberData(nameof(Protocols))]
    public void The_cache_of_0_2_0_stores_no_entry_that_should_expire(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        var revisions = KeyRange.Of("revisions");
        var guard = new Condition(revisions, EntryField.ModRevision, Relation.Less) { Number = long.MaxValue };
        var grant = new GrantLease(TimeSpan.FromSeconds(5));
        store.Refused(grant, StoreFault.NoOrder);

        // An entry without an expiration raises the level, which must not change the answer.
        Assert.True(store.Do<ConditionalResult>(new Conditional([guard], [new Put("lasting", Value)], [])).Succeeded);
        store.Refused(grant, StoreFault.NoOrder);

        var leased = store.Client.Execute(new Conditional([guard], [new Put("k", Value) { Lease = 7 }], []));
        Assert.Equal(Outcome.Failed, leased.Outcome);
        Assert.Empty(store.Do<ScanResult>(Read).Entries);
    }

    [Fact]
    public void A_client_cannot_send_the_wrapper_of_a_gateway()
    {
        using var store = new StoreCluster("wpaxos");
        var wrapped = StoreBodies.Keyed([2, 1, (byte)'k', 0]);
        foreach (var body in (byte[][])[wrapped, [.. StoreRequest.Mark, .. wrapped]])
        {
            var reply = store.Client.Execute(new Invoke(body, IsReadOnly: false) { Machine = MachineKind.Store });
            Assert.Equal(
                (Outcome.Failed, "invalid: 27 is not a command of the key-value store"), (reply.Outcome, reply.Error));
        }
    }

    private static Conditional PutIf(Condition condition) => new([condition], [new Put("k", Value)], []);

    private static (long Create, long Mod, long Version) Numbers(StoreCluster store)
    {
        var entry = Assert.Single(store.Do<ScanResult>(Read).Entries);
        return (entry.CreateRevision, entry.ModRevision, entry.Version);
    }

    private static void Send(StoreCluster store, SimulatedClient client, params Command[] commands)
    {
        foreach (var command in commands)
        {
            Reply? reply = null;
            client.SendOutsideHistory(command, answer => reply = answer);
            store.Cluster.World.Run(() => reply is not null, TimeSpan.FromSeconds(20));
            Assert.True(reply?.Outcome == Outcome.Done, reply?.Error);
        }
    }
}
