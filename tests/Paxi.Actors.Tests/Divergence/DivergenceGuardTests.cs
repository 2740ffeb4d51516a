using Paxi.Actors.Divergence;
using Paxi.Actors.Journal;
using Paxi.Actors.Stamps;
using Xunit;

namespace Paxi.Actors.Tests.Divergence;

public sealed class DivergenceGuardTests
{
    private static readonly JournalWrite[] s_vote = [JournalWrite.Put(1, "k"u8.ToArray(), "v"u8.ToArray())];
    private ulong _nonce;

    [Theory]
    [InlineData(7, 1, 11, 5, false)]
    [InlineData(7, 2, 12, 9, false)]
    [InlineData(8, 3, 13, 99, false)]
    [InlineData(7, 0, 10, 99, false)]
    [InlineData(7, 1, 11, 6, true)]
    [InlineData(7, 2, 12, 10, true)]
    [InlineData(7, 2, 13, 6, true)]
    [InlineData(7, 3, 13, 6, true)]
    public void A_lineage_lacks_only_states_that_it_certainly_never_had(
        ulong journal, long run, ulong nonce, long commits, bool lacks)
    {
        var lineage = new JournalLineage(7, 2, [new JournalRun(11, 0), new JournalRun(12, 5)], 9);
        Assert.Equal(lacks, lineage.Lacks(new JournalPosition(journal, run, nonce, commits)));
    }

    [Fact]
    public void Every_envelope_has_a_stamp_until_the_peer_confirms_the_run()
    {
        var (one, two) = (Start(1), Start(2));
        Assert.NotNull(one.Guard.StampFor(two.Id, TimeSpan.Zero));
        Assert.NotNull(one.Guard.StampFor(two.Id, TimeSpan.Zero));
        Exchange(one, two);
        Assert.Null(one.Guard.StampFor(two.Id, TimeSpan.Zero));
        Assert.NotNull(one.Guard.StampFor(two.Id, DivergenceGuard.Interval));
    }

    [Fact]
    public void A_delayed_stamp_of_an_earlier_run_raises_no_alarm()
    {
        var (one, two) = (Start(1), Start(2));
        var delayed = one.Guard.StampFor(two.Id, TimeSpan.Zero)!;
        one = Start(1, one.Store);
        Exchange(one, two);
        Assert.True(two.Guard.Check(one.Id, delayed, TimeSpan.Zero).Accepts);

        // After its own restart the receiver knows only the latest run.
        two.Journal.Commit(s_vote, _ => { });
        two = Start(2, two.Store);
        Assert.False(two.Guard.Check(one.Id, delayed, TimeSpan.Zero).Accepts);
        Assert.True(Exchange(one, two));
        Assert.Empty(one.Events.Concat(two.Events));
    }

    [Fact]
    public void A_witness_ignores_an_old_copy_at_once_and_stops_it_when_another_voter_agrees()
    {
        var (one, two, three) = (Start(1), Start(2), Start(3));
        var copy = Copy(one);
        one.Journal.Commit(s_vote, _ => { });
        Exchange(one, two);
        two.Journal.Commit(s_vote, _ => { });

        (one, two) = (Start(1, copy), Start(2, two.Store));
        Assert.False(Send(one, two));
        Assert.False(Exchange(one, two));
        Assert.NotNull(one.Guard.Objection);
        Assert.NotNull(two.Guard.Objection);
        Assert.Empty(one.Events.OfType<GuardEvent.Diverged>());

        Exchange(two, three);
        Exchange(one, two);
        Assert.Null(two.Guard.Objection);
        Assert.Single(one.Events.OfType<GuardEvent.Diverged>());
    }

    [Fact]
    public void A_stamp_of_another_cluster_is_no_evidence()
    {
        var (one, two) = (Start(1), Start(2));
        var foreign = two.Guard.StampFor(one.Id, TimeSpan.Zero)! with
        {
            Cluster = 6,
            Flags = StampFlags.Rejects,
            Seen = one.Journal.Lineage.Position with { Run = 9 },
        };
        one.Guard.Check(two.Id, foreign, TimeSpan.Zero);
        Assert.Empty(one.Events);
    }

    [Fact]
    public void Every_envelope_to_a_silent_peer_has_a_stamp()
    {
        var (one, two) = (Start(1), Start(2));
        Exchange(one, two);
        var later = 5 * DivergenceGuard.Interval;
        Assert.NotNull(one.Guard.StampFor(two.Id, later));
        Assert.NotNull(one.Guard.StampFor(two.Id, later));

        one.Guard.Check(two.Id, two.Guard.StampFor(one.Id, later)!, later);
        Assert.Null(one.Guard.StampFor(two.Id, later));
    }

    [Fact]
    public void An_old_copy_is_no_witness_where_the_current_copy_was_heard()
    {
        var (two, three) = (Start(2), Start(3));
        var (oldTwo, oldThree) = (Copy(two), Copy(three));
        (two, three) = (Start(2, two.Store), Start(3, three.Store));
        Exchange(two, three);

        var original = Start(2, oldTwo);
        Exchange(original, Start(3, oldThree));
        Assert.False(Send(original, three));
        Assert.True(Exchange(two, three));
        Assert.Empty(two.Events.Concat(three.Events));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void Old_copies_outvote_a_replica_only_at_the_addresses_of_the_voters(bool isElsewhere, int stops)
    {
        var one = Start(1);
        foreach (var node in (ushort[])[2, 3])
        {
            var peer = Start(node);
            var copy = Copy(peer);
            Exchange(one, Start(node, peer.Store));
            var original = Start(node, copy);
            Send(one, original);
            var admission = original.Guard.StampFor(one.Id, TimeSpan.Zero)!;
            Assert.True(admission.Has(StampFlags.Admits));
            if (isElsewhere)
            {
                one.Guard.AnswerDuplicate(original.Id, admission, TimeSpan.Zero);
            }
            else
            {
                one.Guard.Check(original.Id, admission, TimeSpan.Zero);
            }
        }

        Assert.Equal(stops, one.Events.OfType<GuardEvent.Diverged>().Count());
    }

    [Fact]
    public void A_removed_replica_is_not_polled_and_its_old_copy_is_still_detected()
    {
        var (one, two) = (Start(1), Start(2));
        var copy = Copy(two);
        two.Journal.Commit(s_vote, _ => { });
        Exchange(one, two);
        two = Start(2, copy);
        Exchange(one, two);
        Assert.Contains(two.Id, one.Guard.ToAsk);

        one.Guard.SetEpoch(cluster: 5, [one.Id, new ReplicaId(1, 3)]);
        Assert.False(one.Guard.NeedsStamps);
        Assert.False(Send(two, one));
        Assert.False(one.Guard.NeedsStamps);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(5, 0)]
    public void A_move_is_announced_only_if_the_voters_answer_at_the_same_time(int secondsApart, int announcements)
    {
        var (one, two, three) = Acquainted();
        var copy = Start(2, Copy(two), moves: true);
        Exchange(copy, one);
        var later = TimeSpan.FromSeconds(secondsApart);
        copy.Guard.Check(three.Id, three.Guard.StampFor(copy.Id, later, isUrgent: true)!, later);
        Assert.Equal(announcements, copy.Events.OfType<GuardEvent.MoveAnnounced>().Count());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replaced_machine_does_not_answer_a_move_for_the_voter(bool searches)
    {
        var (one, two, three) = Acquainted();
        var (copy, replaced) = (Start(2, Copy(two), moves: true), Start(3));
        replaced.Journal.Identify(99);
        copy.Guard.SetEpoch(cluster: 5, [one.Id, two.Id, three.Id], journalOf: static id => id.Node);
        Exchange(copy, one);

        var stamp = searches ? replaced.Guard.Probe() : replaced.Guard.StampFor(copy.Id, TimeSpan.Zero)!;
        copy.Guard.Check(three.Id, stamp, TimeSpan.Zero);
        Assert.Empty(copy.Events);

        Exchange(copy, three);
        Assert.Single(copy.Events.OfType<GuardEvent.MoveAnnounced>());
    }

    [Fact]
    public void A_replacement_that_the_moving_replica_has_missed_answers_for_the_voter()
    {
        var (one, two, three) = Acquainted();
        var (copy, replacement) = (Start(2, Copy(two), moves: true), Start(3));
        replacement.Journal.Identify(99);
        copy.Guard.SetEpoch(cluster: 5, [one.Id, two.Id, three.Id], journalOf: static id => id.Node);
        Exchange(copy, one);

        var stamp = replacement.Guard.StampFor(copy.Id, TimeSpan.Zero)!;
        copy.Guard.Check(three.Id, stamp, TimeSpan.Zero, hasNewerEpoch: true);

        Assert.Single(copy.Events.OfType<GuardEvent.MoveAnnounced>());
    }

    [Fact]
    public void An_envelope_without_a_stamp_is_no_answer_to_a_move()
    {
        var (one, copy) = (Start(1), Start(2, Copy(Start(2)), moves: true));
        Exchange(copy, one);
        Assert.Empty(copy.Events);

        copy.Guard.Accepts(new ReplicaId(1, 3), TimeSpan.Zero);
        Exchange(copy, one);
        Assert.Empty(copy.Events);
    }

    [Fact]
    public void A_copy_that_may_still_be_abandoned_does_not_confirm_another_move()
    {
        var (one, two, three) = Acquainted();
        (two, three) = (Start(2, Copy(two), moves: true), Start(3, Copy(three), moves: true));
        Exchange(two, one);
        Exchange(two, three);
        three.Journal.Commit([], _ => { });
        Assert.True(three.Journal.PositionOf(two.Id)?.IsSameRun(two.Journal.Lineage.Position));
        Assert.False(three.Guard.StampFor(two.Id, TimeSpan.Zero, isUrgent: true)!.Has(StampFlags.HasStored));
    }

    [Fact]
    public void A_duplicate_is_stopped_without_the_third_voter_if_the_current_copy_answers()
    {
        var (one, two) = (Start(1), Start(2));
        var duplicate = Start(2, Copy(two));
        Exchange(one, Start(2, two.Store));
        for (var round = 0; round < 2; round++)
        {
            var stamp = duplicate.Guard.StampFor(one.Id, TimeSpan.Zero)!;
            duplicate.Guard.Check(one.Id, one.Guard.AnswerDuplicate(two.Id, stamp, TimeSpan.Zero)!, TimeSpan.Zero);
        }

        Assert.Empty(one.Events);
        Assert.Null(one.Guard.Objection);
        Assert.Single(duplicate.Events.OfType<GuardEvent.Diverged>());
    }

    [Theory]
    [InlineData(false, false, 0)]
    [InlineData(true, false, 0)]
    [InlineData(false, true, 1)]
    [InlineData(true, true, 1)]
    public void A_journal_without_a_known_vote_stops_a_voter_only_from_a_newer_epoch(
        bool hasVoterId, bool hasNewerEpoch, int stops)
    {
        var (one, two, three) = Acquainted();
        var other = Start(hasVoterId ? three.Id.Node : (ushort)4);
        other.Journal.Identify(99);
        Exchange(other, Start(2, Copy(two)));
        two = Start(2, two.Store);
        two.Guard.SetEpoch(cluster: 5, [one.Id, two.Id, three.Id], journalOf: static id => id.Node);

        var rejection = other.Guard.StampFor(two.Id, TimeSpan.Zero, isUrgent: true)! with
        {
            Flags = StampFlags.Rejects,
        };
        two.Guard.Check(other.Id, rejection, TimeSpan.Zero, hasNewerEpoch);

        Assert.Equal(stops, two.Events.OfType<GuardEvent.Diverged>().Count());
    }

    [Theory]
    [InlineData(3, 3, true)]
    [InlineData(3, 99, false)]
    [InlineData(4, 4, false)]
    public void Only_a_voter_rejects_an_old_copy(ushort node, ulong journal, bool rejects)
    {
        var (one, two, three) = Acquainted();
        var witness = Start(node, node == 3 ? three.Store : null);
        witness.Journal.Identify(journal);
        witness.Guard.SetEpoch(cluster: 5, [one.Id, two.Id, three.Id], journalOf: static id => id.Node);
        Exchange(witness, Start(2, Copy(two)));
        Exchange(witness, one);
        if (witness.Id != three.Id)
        {
            Exchange(witness, three);
        }

        two = Start(2, two.Store);
        Exchange(witness, two);

        var answer = witness.Guard.AnswerDuplicate(two.Id, two.Guard.StampFor(witness.Id, default)!, default)!;
        Assert.Equal(rejects, answer.Has(StampFlags.Rejects));
        Assert.Equal(rejects, witness.Guard.StampFor(two.Id, TimeSpan.Zero)!.Has(StampFlags.Rejects));
    }

    [Fact]
    public void A_replaced_machine_stops_no_voter_that_has_never_heard_its_replacement()
    {
        var (one, two, three) = Acquainted();
        Exchange(three, Start(2, Copy(two)));
        two = Start(2, two.Store);
        two.Guard.SetEpoch(cluster: 5, [one.Id, two.Id, three.Id], journalOf: id => id == three.Id ? 99UL : id.Node);

        Exchange(three, two);

        Assert.True(three.Guard.StampFor(two.Id, TimeSpan.Zero)!.Has(StampFlags.Rejects));
        Assert.Empty(two.Events.OfType<GuardEvent.Diverged>());
    }

    [Fact]
    public void A_replica_without_a_vote_stops_if_a_majority_of_the_voters_is_restored()
    {
        var (one, two, _) = Acquainted();
        var learner = Start(4);
        foreach (var voter in (Replica[])[one, two])
        {
            var restored = Start(voter.Id.Node, Copy(voter));
            Exchange(learner, Start(voter.Id.Node, voter.Store));
            Assert.False(Exchange(learner, restored));
        }

        Assert.Single(learner.Events.OfType<GuardEvent.Diverged>());
    }

    private static MemoryJournalStore Copy(Replica of)
    {
        var copy = new MemoryJournalStore();
        copy.Commit([.. of.Store.Read(0).Select(static row => JournalWrite.Put(0, row.Key, row.Value))], _ => { });
        return copy;
    }

    private static bool Exchange(Replica first, Replica second)
    {
        Send(first, second);
        Send(second, first);
        return Send(first, second) & Send(second, first);
    }

    private static bool Send(Replica from, Replica to)
    {
        var bytes = from.Guard.StampFor(to.Id, TimeSpan.Zero, isUrgent: true)!.ToBytes();
        return to.Guard.Check(from.Id, EnvelopeStamp.TryRead(bytes)!, TimeSpan.Zero).Accepts;
    }

    /// <summary>Three replicas that have stored each other's positions.</summary>
    private (Replica One, Replica Two, Replica Three) Acquainted()
    {
        var (one, two, three) = (Start(1), Start(2), Start(3));
        Assert.True(Exchange(one, two) && Exchange(one, three) && Exchange(two, three));
        foreach (var replica in (Replica[])[one, two, three])
        {
            replica.Journal.Commit([], _ => { });
        }

        return (one, two, three);
    }

    private Replica Start(ushort node, IJournalStore? store = null, bool moves = false)
    {
        var (id, events) = (new ReplicaId(1, node), new List<GuardEvent>());
        var journal = new TrackedJournal(store ??= new MemoryJournalStore());
        journal.Start(++_nonce, moves ? "elsewhere" : "address", mayHaveMoved: moves);
        journal.Commit([], _ => { });
        journal.Identify(node);
        var guard = new DivergenceGuard(id, journal, new HashedLogs(), events.Add);
        guard.SetEpoch(cluster: 5, [new ReplicaId(1, 1), new ReplicaId(1, 2), new ReplicaId(1, 3)]);
        return new Replica(id, store, journal, guard, events);
    }

    private sealed record Replica(
        ReplicaId Id, IJournalStore Store, TrackedJournal Journal, DivergenceGuard Guard, List<GuardEvent> Events);
}
