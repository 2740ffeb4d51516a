using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Commands;

/// <summary>Which commands a gateway lets through where a write must not come twice.</summary>
public sealed class WriteDeduplicatorTests
{
    private static readonly ReplicaId A = new(1, 1);
    private static readonly ReplicaId B = new(1, 2);
    private static readonly Command Write = new Set("k", "v"u8.ToArray());

    private readonly WriteDeduplicator _copies = new(A, new KeyValueStore(), new Random(1));

    [Fact]
    public void A_session_is_opened_in_the_second_try_with_an_id_of_the_replicas()
    {
        var (passed, answers) = _copies.FilterFromClient(Block(7, 1, (1, null)));
        Assert.True(passed.IsNoOp);
        var (status, floor) = Assert.Single(Read(answers));
        Assert.Equal(CommandStatus.SessionExpired, status);
        Assert.Equal(CommandStatus.Done, Assert.Single(Read(_copies.FilterFromClient(Block(floor + 5, 1, (1, null))).Answers)).Status);

        // However long ago that was, it may be asked again.
        Assert.Equal(CommandStatus.Done, Assert.Single(Read(_copies.FilterFromClient(Block(floor + 5, 1, (1, null))).Answers)).Status);
    }

    [Fact]
    public void The_first_copy_of_a_write_passes_and_reads_always_do()
    {
        var session = Open(_copies);
        Assert.Equal(2, _copies.FilterFromClient(Block(session, 2, (2, Write), (3, new Get("k")))).Batch.Count);
        var (passed, answers) = _copies.FilterFromClient(Block(session, 2, (2, Write), (3, new Get("k")), (4, Write)));
        Assert.Equal([3L, 4L], Sequences(passed));
        Assert.Empty(answers);

        // The client waits for neither any more: a late copy of 5 has no first one to be told from.
        Assert.Equal([6L], Sequences(_copies.FilterFromClient(Block(session, 6, (6, Write))).Batch));
        Assert.True(_copies.FilterFromClient(Block(session, 2, (5, Write))).Batch.IsNoOp);
    }

    [Fact]
    public void A_write_that_the_protocol_has_refused_may_be_retried()
    {
        var session = Open(_copies);
        var block = Block(session, 2, (2, Write));
        _copies.Release(_copies.FilterFromClient(block).Batch);
        Assert.Equal([2L], Sequences(_copies.FilterFromClient(block).Batch));
    }

    /// <summary>Only another replica can say that it had never let it through: here a start before may have.</summary>
    [Fact]
    public void To_another_replica_and_another_start_the_session_is_unknown()
    {
        var block = Block(Open(_copies), 2, (2, Write));
        var other = Read(new WriteDeduplicator(B, new KeyValueStore(), new Random(1)).FilterFromClient(block).Answers);
        Assert.Equal([CommandStatus.SessionExpired, CommandStatus.NotRepeated], other.Select(static answer => answer.Status));
        var later = Read(new WriteDeduplicator(A, new KeyValueStore(), new Random(2)).FilterFromClient(block).Answers);
        Assert.Equal([CommandStatus.SessionExpired], later.Select(static answer => answer.Status));
    }

    [Fact]
    public void What_another_replica_passes_on_passes_once()
    {
        var block = Block(Open(_copies), 2, (2, Write), (3, Write));
        var other = new WriteDeduplicator(B, new KeyValueStore(), new Random(1));
        Assert.Equal(2, other.FilterPassedOn(block).Count);
        Assert.True(other.FilterPassedOn(block).IsNoOp);

        // It comes back to the one that had it first, which is to serve it after all.
        Assert.Equal(2, _copies.FilterFromClient(block).Batch.Count);
        Assert.Equal(2, _copies.FilterPassedOn(block).Count);
    }

    private static ulong Open(WriteDeduplicator copies)
    {
        var session = Read(copies.FilterFromClient(Block(7, 1, (1, null))).Answers)[0].Floor + 1;
        copies.FilterFromClient(Block(session, 1, (1, null)));
        return session;
    }

    private static Batch Block(ulong session, long lowest, params (long Sequence, Command? Command)[] commands) => BatchWriter.Block(session, lowest, [.. commands.Select(static command =>
    {
        var body = new WireWriter();
        if (command.Command is { } written)
        {
            KeyValueCodec.Write(written, body);
        }

        return (command.Sequence, body.WrittenMemory);
    })]);

    private static List<long> Sequences(Batch batch)
    {
        var all = new List<long>();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                all.Add(reader.Sequence);
            }
        }

        return all;
    }

    private static List<(CommandStatus Status, ulong Floor)> Read(IReadOnlyList<ResultBlock> blocks)
    {
        var all = new List<(CommandStatus, ulong)>();
        foreach (var block in blocks)
        {
            for (var reader = new ResultReader(new ClientReplies(block.Session, A, 0, default, 0, block.Count, block.Results)); reader.Next();)
            {
                all.Add((reader.Status, reader.Status == CommandStatus.SessionExpired ? reader.Floor : 0));
            }
        }

        return all;
    }
}
