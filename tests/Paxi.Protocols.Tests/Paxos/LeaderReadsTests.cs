using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>Reads of the mode <c>log</c>: in the order of the log, but in no slot.</summary>
public sealed class LeaderReadsTests() : LeaderSpec("batch.pipeline = 2, batch.pace = 0, retransmit-interval = 100ms, heartbeat-interval = 50ms, election-timeout = 500ms")
{
    [Fact]
    public void A_read_alone_waits_for_a_quorum_that_has_promised_nothing_higher()
    {
        Win();
        Read(1);
        Assert.Empty(Sent<Accept>());
        Assert.Single(Told<Confirm>());
        var confirm = Assert.Single(Sent<Confirm>(Second));
        Answer(new Confirmed(Second, Own, confirm.Round));
        Answer(new Confirmed(Second, Own, confirm.Round));
        Answer(new Confirmed(Third, Ballot(9, First), confirm.Round));
        Assert.Empty(Told<ReadAt>());
        Answer(new Confirmed(First, Own, confirm.Round));
        Assert.Equal((0, 1), (Assert.Single(Told<ReadAt>()).Slot, int.Parse(Status("reads")!, null)));
    }

    /// <summary>The state must have everything that may have been answered before the read came: what this leader has decided, and what others had before.</summary>
    [Fact]
    public void A_read_waits_for_everything_that_was_decided_before()
    {
        Stand();
        Promised(First, 1, new LogEntry(3, Ballot(0, Second), Batch("c")));
        Promised(Second, 1);
        Read(1);
        Assert.Empty(Sent<Confirm>());
        Decide(1);
        Decide(2);
        Confirmed();
        Assert.Equal(3, Assert.Single(Told<ReadAt>()).Slot);

        Decide(3);
        Propose("d");
        Decide(4);
        Read(2);
        Confirmed();
        Assert.Equal(4, Assert.Single(Told<ReadAt>()).Slot);
    }

    [Fact]
    public void Reads_wait_for_the_slot_of_the_writes_that_came_with_them_and_take_no_place_in_it()
    {
        Win();
        Propose("a");
        Propose("b");
        Read(1);
        Propose("c", session: 2);
        Read(3);
        Decide(1);
        var accept = Sent<Accept>(Second)[^1];
        Assert.True(accept.Batch.ContentEquals(Batch("c", session: 2)));
        Assert.Empty(Sent<Confirm>());

        Decide(2);
        Decide(3);
        var learn = Told<Learn>()[^1];
        Assert.True(learn.Batch.ContentEquals(accept.Batch));
        Assert.Equal([1UL, 2UL, 3UL], Sessions(learn.Asked!));
    }

    /// <summary>
    /// The own acceptor hears of it before the own learner, by the next accept or else by a commit. Reads bring no accept: without the commit an acceptor that is then promised to another leader never learns what its replica has
    /// executed, and nobody can fetch it there (paxos_groups, seed 278).
    /// </summary>
    [Fact]
    public void The_own_acceptor_hears_what_is_decided_when_only_reads_follow()
    {
        Win();
        Propose("a");
        Propose("b");
        Read(1);
        Decide(1);
        Assert.Single(Sent<Confirm>(Second));
        Assert.Equal(1, Assert.Single(Told<Commit>()).Slot);
    }

    [Fact]
    public void Only_acceptors_that_have_not_confirmed_are_asked_again()
    {
        Win();
        Read(1);
        var confirm = Assert.Single(Sent<Confirm>(Second));
        Answer(new Confirmed(Second, Own, confirm.Round));
        Sent<Confirm>();
        Advance(160);
        Assert.Empty(Sent<Confirm>(Second));
        Assert.Equal(confirm, Assert.Single(Sent<Confirm>(Third)));
    }

    [Fact]
    public void A_leader_that_is_refused_answers_no_read()
    {
        Win();
        Read(1);
        var confirm = Assert.Single(Sent<Confirm>(Second));
        Answer(new Reject(Third, Own, Ballot(2, Third)));
        Answer(new Confirmed(First, Own, confirm.Round));
        Answer(new Confirmed(Second, Own, confirm.Round));
        Assert.Empty(Told<ReadAt>());
        Assert.Equal("following", Status("state"));
    }

    /// <summary>Rounds of reads share the pipeline with slots: what comes meanwhile goes together in the next one.</summary>
    [Fact]
    public void Reads_that_come_while_the_pipeline_is_full_go_together()
    {
        Win();
        for (var session = 1UL; session <= 5; session++)
        {
            Read(session);
        }

        Assert.Equal(2, Sent<Confirm>(Second).Count);
        Confirmed(1);
        Told<ReadAt>();
        Confirmed(3);
        Assert.Equal(3, Assert.Single(Told<ReadAt>()).Batch.Count);
    }

    private static List<ulong> Sessions(Batch batch)
    {
        var sessions = new List<ulong>();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            sessions.Add(reader.Session);
        }

        return sessions;
    }

    private void Confirmed(long round = 0)
    {
        round = round == 0 ? Sent<Confirm>(Second)[^1].Round : round;
        Answer(new Confirmed(First, Own, round));
        Answer(new Confirmed(Third, Own, round));
    }

    private void Decide(long slot)
    {
        Accepted(First, slot);
        Accepted(Second, slot);
    }
}
