using System.Buffers;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Links;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>A replica whose hash differs from that of the majority copies their state.</summary>
[Trait("Category", "medium")]
public sealed class OutvotedTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void A_dictionary_whose_order_differs_after_a_restart_is_replaced(string algorithm)
    {
        using var items = new MachineCluster(algorithm, () => new Items(), settings: "snapshot.every-slots = 8");
        items.Cluster.Tolerates = Tolerated.Everything;
        var client = items.Client("1.1");
        foreach (var command in (string[])["+a", "+b", "-a", .. Enumerable.Repeat("+b", 30)])
        {
            client.Execute(MachineCluster.Command(command));
        }

        items.Wait(2);
        items.Restart("3.1", () => new Items());
        items.Wait(2);
        items.Do("+c");
        items.Wait(5);
        items.Do("+d");
        items.Wait(5);

        var status = items.Status("3.1");
        Assert.Equal((ReplicaState.Running, 1), (status.State, status.Parse().Machine.Outvoted));
        Assert.Equal("none", items.Of("1.1", "differs"));
        Assert.Single(items.Errors, line => line.Contains("The replica copies their state", StringComparison.Ordinal));

        // The copy is durable, so the next start needs no other.
        items.Restart("3.1", () => new Items());
        items.Wait(5);
        Assert.Equal((ReplicaState.Running, "0"), (items.Status("3.1").State, items.Of("3.1", "repairs")));
    }

    [Theory]
    [InlineData("paxos", "1.1")]
    [InlineData("paxos", "3.1")]
    [InlineData("raft", "1.1")]
    [InlineData("raft", "3.1")]
    public void Nothing_is_served_from_an_outvoted_state_even_after_a_restart(string algorithm, string id)
    {
        using var files = new MachineCluster(algorithm, () => new PartedFiles());
        files.Cluster.Tolerates = Tolerated.Everything;
        files.Cluster.Network.Loses = static message =>
            message is Envelope envelope && envelope.Messages.OfType<SnapshotChunk>().Any();
        files.Restart(id, () => new PartedFiles(padding: 1));
        files.Do("put a 5");
        files.Wait(10);
        Assert.StartsWith("has diverged", files.Status(id).Reason, StringComparison.Ordinal);
        Assert.NotEqual(Outcome.Done, ReadAt(files, id).Outcome);
        Assert.Equal("7", files.Do("put b 7", at: "2.1"));

        files.Restart(id, () => new PartedFiles(padding: 1));
        Assert.NotEqual(Outcome.Done, ReadAt(files, id).Outcome);

        files.Cluster.Network.Loses = static _ => false;
        files.Wait(10);
        Assert.Equal("5", MachineCluster.Show(ReadAt(files, id)));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void A_replica_that_diverges_again_and_again_only_votes_until_it_is_restarted(string algorithm)
    {
        using var files = new MachineCluster(algorithm, () => new Files(), third: () => new Files(padding: 1));
        files.Cluster.Tolerates = Tolerated.Everything;
        for (var round = 0; round < 8; round++)
        {
            Assert.Equal(Outcome.Done, files.Client("1.1", "2.1").Execute(MachineCluster.Command("put a 5")).Outcome);
            files.Wait(25);
        }

        Assert.NotEqual(Outcome.Done, ReadAt(files, "3.1").Outcome);
        Assert.Contains("has not helped", files.Status("3.1").Reason, StringComparison.Ordinal);
        Assert.Equal(
            Repairs.MaxOutvotesInRow,
            files.Errors.Count(static line => line.Contains("copies their state", StringComparison.Ordinal)));

        files.Restart("3.1", () => new Files());
        files.Do("put a 5");
        files.Wait(10);
        Assert.Equal(("5", "1"), (MachineCluster.Show(ReadAt(files, "3.1")), files.Of("3.1", "repairs")));
    }

    [Theory]
    [InlineData("paxos", "1.1", "2.1")]
    [InlineData("paxos", "2.1", "1.1")]
    [InlineData("raft", "1.1", "2.1")]
    [InlineData("raft", "2.1", "1.1")]
    public void A_dictionary_that_differs_after_each_copy_costs_no_vote(string algorithm, string lost, string left)
    {
        using var items = new MachineCluster(algorithm, () => new Items(), settings: "snapshot.every-slots = 8");
        items.Cluster.Tolerates = Tolerated.Everything;
        var client = items.Client("1.1", "2.1");

        // A copy lacks the free places of the majority's hash table, so each later insertion has another position.
        var names = Enumerable.Range(0, 12).Select(static number => $"n{number}").ToArray();
        Array.ForEach(names, name => Send($"+{name}"));
        Send("+b");
        Array.ForEach(names, name => Send($"-{name}"));
        Enumerable.Repeat("+b", 30).ToList().ForEach(Send);
        items.Wait(2);
        items.Restart("3.1", () => new Items());
        foreach (var name in names)
        {
            Send($"+{name}");
            items.Wait(25);
        }

        Assert.Contains("has not helped", items.Status("3.1").Reason, StringComparison.Ordinal);
        items.Cluster.Node(lost).Crash();
        items.Wait(10);
        client = items.Client(left);
        foreach (var name in names)
        {
            Send($"-{name}");
            items.Wait(15);
        }

        Assert.Contains("has not helped", items.Status("3.1").Reason, StringComparison.Ordinal);

        void Send(string command) =>
            Assert.Equal(Outcome.Done, client.Execute(MachineCluster.Command(command)).Outcome);
    }

    [Fact]
    public void Rare_mismatches_are_always_repaired()
    {
        var repairs = new Repairs();
        for (var day = 1; day <= 20; day++)
        {
            repairs.CountOutvote(TimeSpan.FromDays(day));
        }

        Assert.False(repairs.HasFailed);
    }

    private static Reply ReadAt(MachineCluster files, string id) =>
        files.Client(id).Execute(new Invoke("size a"u8.ToArray(), IsReadOnly: true) { Mode = ReadMode.Any });

    /// <summary>A set with <c>+NAME</c> and <c>-NAME</c>, whose snapshot has the order of its hash table.</summary>
    private sealed class Items : IStateMachine, IVersionedStateMachine
    {
        private HashSet<string> _items = [];

        public int Version => 1;

        public int VersionOf(ReadOnlySpan<byte> command) => 1;

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            var name = Encoding.UTF8.GetString(command[1..]);
            _ = command[0] == '+' ? _items.Add(name) : _items.Remove(name);
        }

        public bool IsReadOnly(ReadOnlySpan<byte> command) => false;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

        public void WriteSnapshot(IBufferWriter<byte> snapshot) =>
            Encoding.UTF8.GetBytes(string.Join(' ', _items), snapshot);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) =>
            _items = [.. Encoding.UTF8.GetString(snapshot.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries)];
    }
}
