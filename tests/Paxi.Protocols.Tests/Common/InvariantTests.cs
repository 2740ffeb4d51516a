using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Common;

/// <summary>The checks that the acceptors and their log share. Slot 1 is decided, and slot 2 has a vote.</summary>
public sealed class InvariantTests
{
    private static readonly Batch s_other = new(1, new byte[8]);
    private readonly LogStore _log = new(new LogRecovery { Entries = [] }, new MemoryJournalStore(), long.MaxValue);

    public InvariantTests()
    {
        _log.Put(1, Ballot(2), Batch.NoOp);
        _log.Put(2, Ballot(2), Batch.NoOp);
        _log.AdvanceDecided();
    }

    [Fact]
    public void A_promise_never_decreases()
    {
        AcceptorRules.CheckPromise(Ballot(2), Ballot(2));
        Violates("a promise never decreases", static () => AcceptorRules.CheckPromise(Ballot(2), Ballot(1)));
    }

    [Theory]
    [InlineData(3, 3, 2, "never votes below its promise")]
    [InlineData(1, 2, 1, "only under an equal or higher ballot")]
    [InlineData(3, 1, 3, "a decided slot never changes")]
    public void A_forbidden_vote_is_not_written(uint promised, long slot, uint ballot, string rule) => Violates(
        rule, () => AcceptorRules.CheckVote(_log, Ballot(promised), new LogEntry(slot, Ballot(ballot), s_other)));

    [Fact]
    public void A_higher_ballot_may_repeat_a_decision_and_replace_a_vote()
    {
        Assert.Null(Record.Exception(() =>
        {
            AcceptorRules.CheckVote(_log, Ballot(3), new LogEntry(1, Ballot(3), Batch.NoOp));
            AcceptorRules.CheckVote(_log, Ballot(3), new LogEntry(2, Ballot(3), s_other));
        }));
    }

    [Fact]
    public void The_log_keeps_its_decided_slots_without_a_gap()
    {
        Violates("a decided slot never changes", () => _log.DropFrom(1));
        _log.DropFrom(2);
        Violates("the decided slots have no gap", _log.AdvanceDecided);
    }

    /// <summary>The vote in slot 2 is of ballot 2.</summary>
    [Theory]
    [InlineData(2, 2, 2)]
    [InlineData(3, 3, 2)]
    [InlineData(3, 2, 1)]
    public void A_read_ignores_only_lower_votes_in_fresh_slots(uint leader, long firstFresh, long expected) =>
        Assert.Equal(expected, new FreshSlots(Ballot(leader), firstFresh).HighestLiveVote(_log));

    private static Ballot Ballot(uint counter) => new(counter, new ReplicaId(1, 1));

    private static void Violates(string rule, Action step) =>
        Assert.Contains(rule, Assert.ThrowsAny<InvalidOperationException>(step).Message, StringComparison.Ordinal);
}
