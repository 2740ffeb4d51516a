using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class VoterReplacementTests : EpochComponentSpec
{
    [Fact]
    public void A_replica_that_lost_its_journal_asks_one_voter_after_the_other()
    {
        StartNew();
        Parts.Learner.Learn(B, EpochOf(1, [A, B, C]));
        Answer(B, C);
        for (var interval = 0; interval < 9; interval++)
        {
            Parts.Replacement.OnInterval();
        }

        Assert.Equal([B, C, B], Host.RecipientsOf<AdmitJournal>());
    }

    [Fact]
    public void No_removal_is_requested_until_most_voters_answer_at_the_same_time()
    {
        StartNew();
        Parts.Learner.Learn(B, EpochOf(1, [A, B, C]));
        foreach (var voter in (ReplicaId[])[B, C])
        {
            Host.Pass(seconds: 10);
            Answer(voter);
            for (var interval = 0; interval < 4; interval++)
            {
                Parts.Replacement.OnInterval();
            }
        }

        Assert.Empty(Host.RecipientsOf<AdmitJournal>());

        Answer(B);
        Parts.Replacement.OnInterval();
        Assert.Single(Host.RecipientsOf<AdmitJournal>());
    }

    [Fact]
    public void The_reason_for_a_refusal_reaches_the_operator_as_one_line()
    {
        StartNew();
        Parts.Learner.Learn(B, EpochOf(1, [A, B, C]));
        Parts.Replacement.OnRefusal(new AdmissionRefusal(B, "not\nnow"));
        Assert.EndsWith("not now", LastDenial());
    }

    [Fact]
    public void A_voter_begins_a_change_only_for_a_journal_that_the_epoch_does_not_list()
    {
        Start();
        Assert.False(Parts.Replacement.OnRequest(new AdmitJournal(C, JournalOf(C))));
        Assert.True(Parts.Replacement.OnRequest(new AdmitJournal(C, 99)));
        Assert.True(Parts.Changer.IsActive);
    }

    [Fact]
    public void A_request_is_refused_where_changes_are_switched_off()
    {
        Start(new EpochOptions { TakesRequests = false });
        Assert.False(Parts.Replacement.OnRequest(new AdmitJournal(C, 99)));
        Assert.Equal([C], Host.RecipientsOf<AdmissionRefusal>());
    }

    private void Answer(params ReplicaId[] voters) =>
        Array.ForEach(voters, voter => Parts.Replacement.OnNotice(new EpochNotice(voter, EpochOf(1, [A, B, C]))));
}
