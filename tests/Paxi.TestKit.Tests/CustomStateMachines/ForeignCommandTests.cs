using System.Collections.Concurrent;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Integrations.Tests;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>A command reaches only the kind of state machine for which it was encoded.</summary>
[Trait("Category", "medium")]
public sealed class ForeignCommandTests
{
    private static readonly Invoke Own = new(WatchfulMachine.Own, IsReadOnly: false);
    private static readonly Get Probe = ClientProbes.Health with { Timeout = TimeSpan.FromSeconds(3) };

    private readonly ConcurrentQueue<string> _foreign = new();

    public static TheoryData<string> Deployed => ["paxos", "raft", "wpaxos"];

    public static TheoryData<string> All => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Deployed))]
    public void No_command_of_the_store_reaches_a_custom_state_machine(string algorithm)
    {
        using var machines = Start(algorithm);
        Command[] commands =
        [
            new Get("k"), new GetHistory("k"), new Set("k", "v"), new Delete("k"), new CompareAndSet("k", "v", "w"),
            new Transact([new Get("k")]), new Transact([new Set("k", "v"), new Delete("l")]), new GetSiblings("k"),
            new SetAfter("k", new byte[1], ""), new Set(new string('k', 2000), "v"), new Scan(KeyRange.All),
            new Put("k", new byte[1]), new GetStoreStatus(),
        ];
        var sent = machines.Cluster.Protocol.Promises.ReadModes
            .SelectMany(mode => commands.SelectMany(command => (Command[])[command with { Mode = mode }, Own]))
            .ToList();

        // All are sent at once, so the client could put both kinds into one request.
        var replies = Send(machines, machines.Client("2.1"), sent).ToLookup(static one => one.Command is Invoke);

        Assert.All(replies[true], static one => Assert.Equal(Outcome.Done, one.Reply.Outcome));
        Assert.All(replies[false], static one =>
        {
            Assert.Equal((Outcome.Failed, FailureKind.Invalid), (one.Reply.Outcome, one.Reply.FailureKind));
            Assert.EndsWith("this is a command of the key-value store", one.Reply.Error, StringComparison.Ordinal);
        });
        Assert.Empty(_foreign);
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public void The_store_refuses_an_invocation_whose_bytes_it_could_execute(string algorithm)
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find(algorithm));
        cluster.Start();
        var client = cluster.AddClient();

        var reply = client.Execute(new Invoke(BodyOf(new Set("k", "v")), IsReadOnly: false));

        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.EndsWith("Invoke is for a custom state machine", reply.Error, StringComparison.Ordinal);
        Assert.Null(client.Execute(new Get("k")).Value);
    }

    [Theory]
    [MemberData(nameof(All))]
    public void The_default_probe_succeeds_at_every_replica_without_the_state_machine(string algorithm)
    {
        using var machines = Start(algorithm);
        foreach (var id in (string[])["1.1", "2.1", "3.1"])
        {
            var reply = Send(machines, machines.Client(id), [Probe])[0].Reply;
            Assert.Equal((Outcome.Done, null, false), (reply.Outcome, reply.Error, reply.Value.HasValue));
        }

        Assert.Empty(_foreign);
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public void The_default_probe_succeeds_only_while_a_quorum_runs(string algorithm)
    {
        using var machines = Start(algorithm);
        var client = machines.Client("1.1");
        machines.Cluster.Node("3.1").Crash();
        machines.Wait(3);
        Assert.Equal(Outcome.Done, Check());

        machines.Cluster.Node("2.1").Crash();
        Assert.NotEqual(Outcome.Done, Check());

        machines.Cluster.Node("2.1").Start();
        machines.Wait(5);
        Assert.Equal(Outcome.Done, Check());

        Outcome Check() => Send(machines, client, [Probe])[0].Reply.Outcome;
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public void A_client_that_states_no_kind_gets_its_invocations_executed_and_its_probe_answered(string algorithm)
    {
        using var machines = Start(algorithm);
        Command[] commands =
        [
            Own with { Machine = MachineKind.Unstated },
            new Invoke(BodyOf(Probe), IsReadOnly: true) { Machine = MachineKind.Unstated },
        ];

        var replies = Send(machines, machines.Client("2.1"), commands);

        Assert.Equal(["01", "00"], replies.Select(static one => Convert.ToHexString(one.Reply.Value!.Value.Span)));
        Assert.Empty(_foreign);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(127)]
    [InlineData(128)]
    [InlineData(1L << 55)]
    public void A_reader_that_knows_no_kinds_finds_the_same_request(long number)
    {
        foreach (var kind in Enum.GetValues<MachineKind>())
        {
            var sent = new ClientRequests(7, number, ReadMode.Any, Batch.NoOp) { Machine = kind };
            var writer = new WireWriter();
            ClientWire.Write(sent, writer);

            var reader = new WireReader(writer.WrittenMemory);
            Assert.Equal(sent, ClientWire.ReadRequests(ref reader));

            reader = new WireReader(writer.WrittenMemory);
            Assert.Equal((7UL, number, ReadMode.Any), (reader.UInt64(), reader.VarInt(), (ReadMode)reader.Byte()));
            Assert.True(BatchWire.ReadBatch(ref reader).IsNoOp && reader.End);
        }
    }

    private static byte[] BodyOf(Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return writer.ToArray();
    }

    /// <summary>The simulator's checks would show the commands to their own instance of the state machine.</summary>
    private static (Command Command, Reply Reply)[] Send(
        MachineCluster machines, SimulatedClient client, IReadOnlyList<Command> commands)
    {
        var replies = new Reply?[commands.Count];
        foreach (var (index, command) in commands.Index())
        {
            if (command is Invoke { IsReadOnly: false })
            {
                client.Send(command, reply => replies[index] = reply);
            }
            else
            {
                client.SendOutsideHistory(command, reply => replies[index] = reply);
            }
        }

        machines.Cluster.World.Run(() => !replies.Contains(null), TimeSpan.FromSeconds(30));
        return [.. commands.Zip(replies, static (command, reply) => (command, Assert.IsType<Reply>(reply)))];
    }

    private MachineCluster Start(string algorithm)
    {
        var machines = new MachineCluster(
            algorithm, () => new WatchfulMachine(_foreign), settings: algorithm == "wpaxos" ? "grid.fz = 1" : "");
        machines.Wait(3);
        return machines;
    }
}
