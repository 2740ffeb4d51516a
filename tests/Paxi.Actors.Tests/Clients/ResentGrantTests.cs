using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

public sealed class ResentGrantTests
{
    [Fact]
    public void A_write_with_a_TTL_continues_in_a_per_object_protocol_although_its_grant_was_resent()
    {
        var write = ExpiringWrite.Of(new Put("k", "v") { TimeToLive = TimeSpan.FromSeconds(5) }, new Random(1))!;
        var grant = PendingCommand.Of(write.Next, new TaskCompletionSource<Reply>());
        (grant.SentAttempts, grant.AttemptsDiffer) = (2, true);

        var refusal = Replies.Of(
            grant, CommandStatus.Invalid, StoreRefusals.Body(StoreFault.NoOrder, "wpaxos has no total order"),
            new ClientReplies(1, default, 0, Ballot.Zero, 0, 0, default));

        Assert.Equal(Outcome.Failed, refusal.Outcome);
        Assert.Null(write.OnReply(refusal));
        Assert.Equal("k", Assert.IsType<Put>(write.Next).Key);
    }
}
