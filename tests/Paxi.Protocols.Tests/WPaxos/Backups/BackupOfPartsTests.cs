using Xunit;

namespace Paxi.Protocols.Tests.WPaxos.Backups;

/// <summary>A backup records each executed part, so that it can complete the transaction in the other keys.</summary>
[Trait("Category", "medium")]
public sealed class BackupOfPartsTests : BackupScenario
{
    [Theory]
    [InlineData(Omission.None, "a=2 b=2")]
    [InlineData(Omission.Completion, "a=2 b=1")]
    public void A_transaction_between_two_pages_is_saved_in_both_keys(Omission omission, string saved)
    {
        Start();
        Transfer("1");
        Pass(1);
        var backup = PauseAt(Begin(omission, "1.1 2.1 3.1", canCut: false), IsSecondPage);
        Transfer("2");
        Pass(0.1);

        Assert.Equal(saved, Finish(backup));
    }
}
