using System.Collections.Immutable;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Chain;
using Paxi.Protocols.Tests.Paxos;
using Xunit;
using LeaseExtended = Paxi.Actors.Epochs.LeaseExtended;

namespace Paxi.Protocols.Tests.Chain;

/// <summary>A middle with CRAQ; the tail does not answer.</summary>
[Trait("Category", "medium")]
public sealed class CraqReadsTests() : RoleSpec(ChainProtocol.Role, "protocol.chain.craq = on", protocol: new ChainProtocol(), adjust: Middle)
{
    private static ReplicaContext Middle(ReplicaContext context) => context with
    {
        Epoch = new Epoch(2, [First, Second, Third]) { Lineup = new Lineup([Second, First, Third], 3) },
    };

    [Fact]
    public void Reads_that_wait_for_the_tails_word_are_bounded()
    {
        Receive(new Update(Second, 1, 0, 1, Actors.Commands.Batch.NoOp));
        Advance(5);
        Receive(new Progress(Third, 1, 1));
        Tell(new LeaseExtended(TimeSpan.FromDays(1)));
        Receive(new Update(Second, 2, 1, 1, Commands(1, new Set("k", "v"u8.ToArray()))));
        Advance(5);
        Forget();

        var read = new Transact([.. Enumerable.Repeat(new Get("k"), 32)]);
        for (var batch = 0; batch < 200; batch++)
        {
            Tell(new Propose(Commands(1_000, read)));
            Advance(5);
        }

        Assert.Empty(Told<ReadAt>());
        Assert.NotEmpty(Told<ProposalRefused>());
    }

    [Fact]
    public void Malformed_and_stale_messages_violate_no_invariant()
    {
        Receive(new Update(Second, 1, 0, 1, Actors.Commands.Batch.NoOp));
        Advance(5);
        Receive(new Progress(Third, long.MaxValue, long.MaxValue));
        Receive(new Update(Second, 1, 0, 1, Batch("rewrites a decided slot")));
        Receive(new Update(Second, long.MaxValue, long.MaxValue, 0, Batch("too far")));
        Receive(new Update(Third, 2, 0, 1, Batch("not from the predecessor")));
        Receive(new Gathered(Second, 1, 0, []));
        Advance(1_000);
        Assert.Equal(("1", "1", "1"), (Status("held"), Status("decided"), Status("last")));
    }

    private static Batch Commands(int count, Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        var body = writer.ToArray();
        return BatchWriter.Block(7, 1, [.. Enumerable.Range(1, count).Select(number => ((long)number, (ReadOnlyMemory<byte>)body))]);
    }
}

/// <summary>One that was left out.</summary>
public sealed class FollowerTests() : RoleSpec(ChainProtocol.Role, "", protocol: new ChainProtocol(), adjust: LeftOut)
{
    private static ReplicaContext LeftOut(ReplicaContext context) => context with
    {
        Epoch = new Epoch(2, [First, Second, Third]) { Lineup = new Lineup([Second, Third], 2) },
    };

    /// <summary>It would be put behind the tail, and every write would wait until it has the rest.</summary>
    [Fact]
    public void It_has_caught_up_when_it_has_what_is_decided_now()
    {
        Receive(new DecidedTo(Second, 1, 10));
        Tell(new Learned([.. Enumerable.Range(1, 10).Select(slot => new LogEntry(slot, Ballot(1, Second), Actors.Commands.Batch.NoOp))]));
        Advance(5);
        Assert.Equal("10", Status("decided"));
        Told<Synced>();
        Forget();
        Receive(new DecidedTo(Third, 2, 1_000_000));
        Assert.Empty(Told<Synced>());
    }
}

/// <summary>The head of an epoch in which nobody has everything.</summary>
public sealed class GatheringTests() : RoleSpec(ChainProtocol.Role, "", protocol: new ChainProtocol(), adjust: NobodyWhole)
{
    private static ReplicaContext NobodyWhole(ReplicaContext context) => context with
    {
        Epoch = new Epoch(9, [First, Second, Third]) { Lineup = Lineup.Gathering([First, Second, Third]) },
    };

    [Fact]
    public void The_head_waits_for_all_logs_and_continues_with_the_entries_of_the_highest_ballots()
    {
        Batch older = Batch("older"), newer = Batch("newer"), alone = Batch("alone"), waiting = Batch("waiting");
        Tell(new Propose(waiting));
        Receive(new Gathered(Second, 1, 0, [new(1, Ballot(7, Third), newer)]));
        Receive(new Gathered(Third, 1, 0, [new(1, Ballot(6, Second), older), new(3, Ballot(6, Second), alone)]));
        Receive(new Gathered(Second, 2, 0, []));
        Advance(5);
        Assert.Empty(Sent<Update>());

        Receive(new Gathered(Third, 4, 0, []));
        Advance(20);
        Assert.Equal([newer, Actors.Commands.Batch.NoOp, alone, Actors.Commands.Batch.NoOp], Sent<Update>().Take(4).Select(static update => update.Batch));
    }

    [Fact]
    public void It_fetches_what_another_knows_to_be_decided_before_it_begins()
    {
        Receive(new Gathered(Second, 1, 0, []));
        Receive(new Gathered(Third, 1, 2, []));
        Advance(5);
        Assert.Empty(Sent<Update>());
        Assert.Equal(2, Assert.Single(Told<CommitSeen>()).Slot);

        Tell(new Learned([.. Enumerable.Range(1, 2).Select(slot => new LogEntry(slot, Ballot(7, Third), Batch("decided")))]));
        Receive(new Gathered(Third, 1, 2, []));
        Advance(20);
        Assert.Equal(3, Assert.Single(Sent<Update>()).Slot);
    }
}

/// <summary>A head whose next one is silent.</summary>
public sealed class WaitingWritesTests() : RoleSpec(ChainProtocol.Role, "", protocol: new ChainProtocol())
{
    [Fact]
    public void Writes_that_wait_at_the_head_are_bounded_in_bytes()
    {
        Advance(5);
        Forget();
        var batch = BatchWriter.Block(7, 1, [(1, new byte[BatchReader.MaxCommandBytes])]);
        for (var number = 0; number < 30; number++)
        {
            Tell(new Propose(batch));
            Advance(1);
        }

        Assert.NotEmpty(Told<ProposalRefused>());
    }
}
