using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>A write that went to two replicas, each with rules of its own.</summary>
public sealed class ClientDenialTests : ClientSpec
{
    private const string Reason = "reader lacks the permission write";

    [Fact]
    public void A_write_fails_if_both_attempts_are_denied()
    {
        var (first, second) = SendTwice();
        Deny(second);
        ExpectSilence(TimeSpan.FromSeconds(3));
        Deny(first);
        var reply = Ended();
        Assert.Equal((Outcome.Failed, $"denied: {Reason}"), (reply.Outcome, reply.Error));
    }

    [Fact]
    public void A_write_succeeds_if_one_attempt_is_denied_and_the_other_is_executed()
    {
        var (first, second) = SendTwice();
        Deny(second);
        Answer(first);
        Assert.Equal(Outcome.Done, Ended().Outcome);
    }

    [Fact]
    public void A_write_is_unknown_if_one_attempt_is_denied_and_the_other_is_unanswered()
    {
        Deny(SendTwice().Second);
        var reply = Ended(TimeSpan.FromSeconds(11));
        Assert.Equal((Outcome.Unknown, $"timed out before it was answered; one attempt was denied: {Reason}"), (reply.Outcome, reply.Error));
    }

    [Fact]
    public void A_renewal_is_resent_if_one_attempt_is_denied_and_the_other_is_unanswered()
    {
        StartOpen();
        Send(new RenewLeases([1]));
        var first = Next();
        Deny(Next(TimeSpan.FromSeconds(2)));
        Assert.Equal(first.Sequences, Next(TimeSpan.FromSeconds(2)).Sequences);
    }

    /// <summary>The client goes by the status alone if the answer names a replica.</summary>
    [Fact]
    public void By_its_status_alone_the_denial_of_a_second_copy_is_no_failure()
    {
        var second = SendTwice().Second;
        Client.Tell(DenialOf(second) with { Leader = new ReplicaId(1, 1) }, null);
        Assert.Equal(Outcome.Unknown, Ended().Outcome);
    }

    private (SentRequests First, SentRequests Second) SendTwice()
    {
        StartOpen();
        Send(new Set("k", Bytes("v")));
        return (Next(), Next(TimeSpan.FromSeconds(2)));
    }

    private static ClientReplies DenialOf(SentRequests sent) =>
        Denials.Of(sent.Session, [.. sent.Sequences.Select(static sequence => (sequence, Reason))]);

    private void Deny(SentRequests sent) => Client.Tell(DenialOf(sent), null);
}
