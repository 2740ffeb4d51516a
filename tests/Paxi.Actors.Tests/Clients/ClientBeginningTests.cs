using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>What becomes of a write when revisions do not begin.</summary>
public sealed class ClientBeginningTests : ClientSpec
{
    private static readonly Put Write = new("k", Bytes("v")) { Timeout = TimeSpan.FromSeconds(3) };

    [Fact]
    public void A_command_fails_if_it_times_out_before_revisions_are_enabled()
    {
        StartOpen();
        Send(Write);
        End(Next(), CommandStatus.Invalid, "not begun");
        var reply = Ended(TimeSpan.FromSeconds(3.1));
        Assert.Equal((Outcome.Failed, "timed out before it was sent; it was waiting for revisions to be enabled"), (reply.Outcome, reply.Error));
    }

    [Fact]
    public void A_command_fails_if_enabling_revisions_fails()
    {
        StartOpen();
        Send(Write);
        End(Next(), CommandStatus.Invalid, "not begun");
        End(Next(), CommandStatus.Invalid, "no beginning");
        AssertNotBegun("no beginning");
    }

    [Fact]
    public void A_command_fails_if_the_client_stops_while_revisions_are_being_enabled()
    {
        StartOpen();
        Send(Write);
        End(Next(), CommandStatus.Invalid, "not begun");
        Next();
        Sys.Stop(Client);
        Assert.Equal(Outcome.Failed, Ended().Outcome);
    }

    [Fact]
    public void A_refused_command_is_retried_a_few_times_and_then_fails()
    {
        StartOpen();
        Send(Write);
        for (var attempt = 0; attempt < 8; attempt++)
        {
            End(Next(), CommandStatus.Refused, "1.3 is silent");
        }

        AssertNotBegun("1.3 is silent");
        ExpectSilence(TimeSpan.FromSeconds(5));
    }

    [Fact]
    public void A_write_is_unknown_and_is_not_retried_if_one_of_two_attempts_is_refused()
    {
        StartOpen();
        Send(Write);
        Next();
        End(Next(TimeSpan.FromSeconds(1)), CommandStatus.Refused, "1.3 is silent");
        Assert.Equal(Outcome.Unknown, Ended().Outcome);
        ExpectSilence(TimeSpan.FromSeconds(5));
    }

    private void End(SentRequests sent, CommandStatus status, string line)
    {
        var results = new ResultBlocks(1);
        results.Add(Assert.Single(sent.Sequences), status, StoreRefusals.Body(StoreFault.NotBegun, line));
        Client.Tell(new ClientReplies(sent.Session, sent.To, 0, Ballot.Zero, 0, 1, results.ToBlocks()[0].Results), null);
    }

    private void AssertNotBegun(string line)
    {
        var reply = Ended();
        Assert.Equal((Outcome.Failed, line, StoreFault.NotBegun), (reply.Outcome, reply.Error, (reply.Store as StoreRefusal)?.Fault));
    }
}
