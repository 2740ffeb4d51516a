using System.Buffers;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

public sealed class StoreGateTests
{
    private static readonly Put PutOne = new("k", "1"u8.ToArray());
    private static readonly Conditional Create = new([Condition.Absent("k")], [PutOne], [new Scan(KeyRange.Of("k"))]);

    [Fact]
    public void Commands_of_all_read_modes_wait_for_one_beginning_and_take_effect_once()
    {
        using var store = new StoreCluster("paxos");
        store.Client.Execute(new Set("old", "v"u8.ToArray()));
        var slot = store.Slot();
        var replies = new List<Reply>();
        for (var key = 0; key < 50; key++)
        {
            store.Client.Send(new Put($"k{key}", "v"u8.ToArray()), replies.Add);
            store.Client.Send(new Scan(KeyRange.Of("old")) { Mode = (ReadMode)(key % 4) }, replies.Add);
        }

        store.Advance(0.2);
        Assert.Equal(100, replies.Count(static reply => reply.Outcome == Outcome.Done));
        Assert.InRange(store.Slot() - slot, 3, 6);
        Assert.Equal(51, store.Do<StoreStatus>(new GetStoreStatus()).Revision);
        store.AssertSound();
    }

    [Fact]
    public void Two_deployments_choose_different_ids_for_their_leases()
    {
        static long FirstLease(ulong seed)
        {
            using var store = new StoreCluster("paxos", new ClusterOptions { Seed = seed });
            return store.Do<LeaseResult>(new GrantLease(TimeSpan.FromSeconds(5))).Id;
        }

        Assert.NotEqual(FirstLease(1), FirstLease(2));
    }

    [Fact]
    public void Old_commands_do_not_wait_with_those_that_are_kept_out()
    {
        using var store = new StoreCluster("epaxos");
        store.Cluster.Node("1.3").Crash();
        store.Client.Execute(new Delete("other"));
        Reply? old = null;
        store.Client.Send(Create, static _ => { });
        store.Client.Send(new Get("other") { Mode = ReadMode.Log }, reply => old = reply);
        store.Advance(0.29);
        Assert.Equal(Outcome.Done, old?.Outcome);
    }

    [Theory]
    [InlineData("paxos", false)]
    [InlineData("paxos", true)]
    [InlineData("wpaxos", false)]
    public void With_revisions_on_a_voter_may_be_down_at_the_first_use(string algorithm, bool isNew)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Settings = "store.revisions = on", IsNew = isNew });
        store.Advance(3);
        store.Cluster.Node("1.3").Crash();
        store.Advance(3);
        if (store.Cluster.Protocol.Promises.OneLog)
        {
            Assert.Equal(1, store.Do<StoreStatus>(new GetStoreStatus()).Revision);
        }

        Assert.True(store.Do<ConditionalResult>(Create).Succeeded);
        store.Cluster.ThrowIfFailed();
    }

    [Fact]
    public void With_revisions_off_they_do_not_begin_and_the_status_is_told()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = "store.revisions = off" });
        Assert.EndsWith("has paxi.store.revisions = off", store.Refused(PutOne, StoreFault.NotBegun), StringComparison.Ordinal);
        Assert.Equal(0, store.Do<StoreStatus>(new GetStoreStatus { Mode = ReadMode.Any }).Revision);
    }

    [Fact]
    public void The_history_is_as_long_as_the_setting_says()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = "store.history-bytes = 64k" });
        for (var round = 0; round < 20; round++)
        {
            store.Do<PutResult>(new Put("k", new byte[16 << 10]));
        }

        store.Refused(new Scan(KeyRange.All) { Revision = 2 }, StoreFault.Compacted);
    }

    [Fact]
    public void A_protocol_without_one_log_says_what_it_offers()
    {
        foreach (var protocol in ProtocolList.All.Where(static protocol => !protocol.Promises.OneLog))
        {
            using var store = new StoreCluster(protocol.Name);
            StoreCommand[] commands =
            [
                new GetStoreStatus(), new GrantLease(TimeSpan.FromSeconds(5)),
                new Scan(KeyRange.All) { Mode = ReadMode.Any },
                protocol.Promises.HasKeyLogs ? new Scan(KeyRange.Of("k")) { Revision = 2 } : PutOne,
                Create with { Then = [new DeleteRange(KeyRange.All)] },
            ];
            foreach (var command in commands)
            {
                var line = store.Refused(command, StoreFault.NoOrder);
                Assert.StartsWith($"{protocol.Name} has no total order", line, StringComparison.Ordinal);

                // Where each key has its own log, the refusal names its cause instead.
                Assert.Equal(
                    protocol.Promises is { Transactions: true, HasKeyLogs: false },
                    line.Contains("conditions on single keys", StringComparison.Ordinal));
                Assert.DoesNotContain("cannot execute this command", line, StringComparison.Ordinal);
            }

            if (protocol.Promises.Transactions)
            {
                Assert.True(store.Do<ConditionalResult>(Create).Succeeded, protocol.Name);
                Assert.False(store.Do<ConditionalResult>(Create).Succeeded, protocol.Name);
                store.AssertSound();
            }
            else
            {
                store.Refused(Create, StoreFault.NoOrder);
            }
        }
    }

    [Fact]
    public void What_only_a_gateway_may_propose_is_refused_to_a_client()
    {
        using var store = new StoreCluster("paxos");
        var (id, _) = store.Lease(5);
        byte[][] own = [StoreBodies.MarkedBegin(1), StoreBodies.Mark(Body(Create)), .. Enumerable.Range(0, 9).Select(Tick)];
        foreach (var body in own.SelectMany(static body => (byte[][])[body, [.. StoreRequest.Mark, .. body]]).Append(Body(PutOne)))
        {
            var reply = store.Client.Execute(new Invoke(body, IsReadOnly: false) { Machine = MachineKind.Store });
            Assert.Equal(Outcome.Failed, reply.Outcome);
            Assert.EndsWith("is not a command of the key-value store", reply.Error, StringComparison.Ordinal);
        }

        Assert.InRange(store.Do<LeaseResult>(new GetLease(id)).Remaining.TotalSeconds, 4, 5);
    }

    [Fact]
    public void The_store_rejects_a_request_that_bypassed_admission_as_earlier_releases_do()
    {
        byte[] scan = [.. StoreRequest.Mark, .. Body(new Scan(KeyRange.All))];
        var store = new KeyValueStore();
        Assert.False(store.IsReadOnly(scan));
        var fault = Assert.Throws<InvalidCommandException>(() => store.Execute(scan, new ArrayBufferWriter<byte>()));
        Assert.Equal("201 is not a command of the key-value store", fault.Message);
    }

    [Fact]
    public void A_state_machine_of_the_users_gets_its_own_bytes_and_no_command_of_the_store()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { StateMachine = static () => new Echo() });
        var reply = store.Client.Execute(PutOne);
        Assert.Equal(
            (Outcome.Failed, "invalid: the replicas run a state machine of their own, and this is a command of the key-value store"),
            (reply.Outcome, reply.Error));
        for (var first = 0; first < 256; first++)
        {
            byte[] body = [(byte)first, 1, 2];
            Assert.Equal(body, store.Client.Execute(new Invoke(body, IsReadOnly: false)).Value?.ToArray());
        }
    }

    private static byte[] Tick(int after) => Body(new Tick(after, TimeSpan.FromSeconds(1)));

    private static byte[] Body(StoreCommand command)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(command, body);
        return body.ToArray();
    }

    internal sealed class Echo : IStateMachine
    {
        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) => result.Write(command);

        public bool IsReadOnly(ReadOnlySpan<byte> command) => false;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

        public void WriteSnapshot(IBufferWriter<byte> snapshot) => snapshot.Write("echo"u8);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => Assert.Equal("echo"u8, snapshot.Span);
    }
}
