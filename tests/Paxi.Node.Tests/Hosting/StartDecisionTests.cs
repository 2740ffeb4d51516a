using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Checks the promises of the table for every combination of its inputs.</summary>
public sealed class StartDecisionTests
{
    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_other = new(2, 1);
    private static readonly bool[] s_both = [false, true];

    private static IEnumerable<StartFacts> All =>
        from isServer in s_both
        from listsItself in s_both
        from isFirst in s_both
        from hasOthers in s_both
        from joins in s_both
        from namesProtocol in s_both
        from removes in s_both
        from journal in Enum.GetValues<JournalState>()
        from saved in Enum.GetValues<SavedSettings>()
        where isFirst || hasOthers
        select new StartFacts
        {
            IsServer = isServer,
            ListsItself = listsItself,
            IsFirstSeed = isFirst,
            HasOtherSeeds = hasOthers,
            IsJoinRequested = joins,
            NamesProtocol = namesProtocol,
            RemovesUnreachable = removes,
            Journal = journal,
            Saved = saved,
        };

    [Fact]
    public void A_node_with_data_restarts() => Check(
        static facts => facts.Journal != JournalState.Empty,
        static decision => decision.Step is StartStep.Restart or StartStep.RestartInheriting);

    [Fact]
    public void An_empty_node_looks_for_a_cluster_first() => Check(
        static facts => facts.Journal == JournalState.Empty,
        static decision => decision.Step is StartStep.Join or StartStep.JoinOrFindFounders);

    [Fact]
    public void A_node_that_must_join_is_no_founder() => Check(
        static facts => facts.IsJoinRequested, static decision => decision.Step != StartStep.JoinOrFindFounders);

    [Fact]
    public void A_restart_does_not_undo_a_removal() => Check(
        static facts => !facts.IsJoinRequested
            && facts is { Journal: JournalState.Removed or JournalState.Voter, RemovesUnreachable: false },
        static decision => !decision.AsksForVote);

    [Fact]
    public void A_member_that_may_have_been_removed_for_being_down_asks_again() => Check(
        static facts => facts is { RemovesUnreachable: true, Journal: JournalState.Voter or JournalState.Removed },
        static decision => decision.AsksForVote);

    [Fact]
    public void A_requested_or_interrupted_join_asks_for_a_vote() => Check(
        static facts => facts.IsJoinRequested
            || facts is { Journal: JournalState.Joining, Saved: SavedSettings.Joined },
        static decision => decision.AsksForVote);

    [Fact]
    public void A_new_address_is_a_move() => Check(
        static facts => facts.Journal != JournalState.Empty,
        static decision => decision.AnnouncesMove);

    [Fact]
    public void An_application_gets_no_step_of_a_server() => Check(
        static facts => !facts.IsServer,
        static decision => decision.Step != StartStep.RestartInheriting);

    [Theory]
    [InlineData("out joining", true, true)]
    [InlineData("out joining out", true, true)]
    [InlineData("out joining in", false, true)]
    [InlineData("in leaving", false, true)]
    [InlineData("in leaving out out", false, false)]
    [InlineData("in out", false, true)]
    [InlineData("in leaving out joining in out", false, true)]
    public void The_journal_shows_whether_a_restart_asks_for_a_vote(
        string epochs, bool asks, bool asksIfRemovalsCanBeAutomatic)
    {
        using var journal = JournalAfter(epochs);
        var facts = new StartFacts { Journal = StartFacts.Read(journal, s_self).State, Saved = SavedSettings.Joined };

        Assert.Equal(asks, StartDecision.Of(facts).AsksForVote);
        Assert.Equal(
            asksIfRemovalsCanBeAutomatic, StartDecision.Of(facts with { RemovesUnreachable = true }).AsksForVote);
    }

    [Theory]
    [InlineData("in out", "0100000000000000")]
    [InlineData("in leaving out", "0200000000000000")]
    public void The_record_of_a_removal_keeps_its_format(string epochs, string sample)
    {
        using var journal = JournalAfter(epochs);

        var (_, value) = journal.Read(0).Single(static record => record.Key.AsSpan().SequenceEqual("removed"u8));

        Assert.Equal(sample, Convert.ToHexString(value));
    }

    [Theory]
    [InlineData("10.0.0.1", "a", true)]
    [InlineData("[fd00::1]", "a", true)]
    [InlineData("10.0.0.1", "10.0.0.2", false)]
    [InlineData("127.0.0.1", "localhost", false)]
    [InlineData("b", "a", false)]
    public void An_advertised_IP_address_gets_a_warning_if_the_seeds_have_names(string own, string seed, bool warns) =>
        Assert.Equal(warns, StartAdvice.ForAddress(s_self, new Address("akka.tcp", "x", own, 1), [seed]) is not null);

    private static MemoryJournalStore JournalAfter(string epochs)
    {
        var journal = new MemoryJournalStore();
        Epoch? previous = null;
        foreach (var (index, kind) in epochs.Split(' ').Index())
        {
            var epoch = kind switch
            {
                "in" => new Epoch(index + 1, [s_self, s_other]),
                "out" => new Epoch(index + 1, [s_other]),
                "joining" => new Epoch(index + 1, [s_self, s_other], [s_other]),
                _ => new Epoch(index + 1, [s_other], [s_self, s_other]),
            };
            journal.Commit(EpochJournal.Adopted(previous, epoch, s_self), Assert.Null);
            previous = epoch;
        }

        return journal;
    }

    private static void Check(Func<StartFacts, bool> applies, Func<StartDecision, bool> holds)
    {
        Assert.Contains(All, facts => applies(facts));
        Assert.DoesNotContain(All, facts => applies(facts) && !holds(StartDecision.Of(facts)));
    }
}
