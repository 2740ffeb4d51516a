using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class MemberJournalsTests : EpochComponentSpec
{
    [Fact]
    public void A_report_expires()
    {
        Start();
        Hear(B);
        Assert.Equal(JournalOf(B), Parts.Journals.JournalOf(B));
        Host.Pass(25);
        Assert.Equal(0UL, Parts.Journals.JournalOf(B));
    }

    [Fact]
    public void A_voter_that_reports_an_empty_journal_has_lost_its_own()
    {
        Start();
        Hear(B);
        HearNew(C);
        Assert.Equal([C], Current.Voters.Where(Parts.Journals.HasLost));
    }

    [Fact]
    public void A_cluster_without_an_ID_gets_none_while_a_voter_reports_an_empty_journal()
    {
        Start(epoch: new Epoch(3, [A, B]));
        HearNew(B);
        Assert.Null(Parts.Journals.NextEpoch());

        Parts.Peers.Note(B, 3, isSynced: true, Host.Now);
        Parts.Journals.Note(new EpochIdentity(B, 0, JournalOf(B)) { Number = 3 });
        Assert.Equal(4, Parts.Journals.NextEpoch()!.Identity!.Since);
    }
}
