using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>Sessions that expire.</summary>
public sealed class ClientSessionTests : ClientSpec
{
    [Fact]
    public void An_opening_below_the_floor_is_tried_again_above_it()
    {
        // A table of one session, which forgot one with a very high id.
        State = new ReplicatedState(new KeyValueStore(), new SessionLimits(MaxSessions: 1) { IsProposedOnce = true });
        Open(ulong.MaxValue - (1UL << 50));
        Open(ulong.MaxValue - (1UL << 49));
        Start();
        Send(new Set("k", Bytes("v")));

        var first = Next();
        Answer(first);
        var second = Next();
        Assert.True(second.Session > ulong.MaxValue - (1UL << 50), $"{second.Session}");
        Assert.Equal([1L], second.Sequences);
    }

    [Fact]
    public void When_the_session_expired_what_was_refused_goes_again_in_a_new_one()
    {
        State = new ReplicatedState(new KeyValueStore(), new SessionLimits(MaxSessions: 1) { IsProposedOnce = true });
        StartOpen(Defaults with { MaxOutstanding = 2 });
        Send(new Set("sent", Bytes("v")));
        var sent = Next();
        Send(new Get("read"));
        var read = Next();
        Send(new Set("unsent", Bytes("v")));
        World.Settle();
        Open(sent.Session + 1);

        // The other one is under way still, and ends in the old session.
        Answer(sent);
        World.Settle();
        Answer(read);
        var open = Next();
        Assert.True(open.Session > sent.Session);
        Assert.Equal([1L], open.Sequences);
        Answer(open);
        var again = Next();
        Assert.Equal([2L, 3L], again.Sequences);
        Answer(again);
        Assert.Equal([Outcome.Done, Outcome.Done, Outcome.Done], [Ended().Outcome, Ended().Outcome, Ended().Outcome]);
        ExpectSilence(TimeSpan.FromSeconds(20));
    }

    [Fact]
    public void A_write_of_which_replicas_may_have_made_copies_is_unknown_when_its_session_expired()
    {
        StartOpen();
        Send(new Set("k", Bytes("v")));
        Client.Tell(ClientOutcomeTests.Results(Next(), (3, CommandStatus.SessionExpired, new byte[8])));
        Assert.Equal(Outcome.Unknown, Ended().Outcome);
    }

    [Fact]
    public void A_write_that_was_sent_twice_is_unknown_when_its_session_expired()
    {
        StartOpen();
        Send(new Set("k", Bytes("v")));
        Next();
        var second = Next(TimeSpan.FromSeconds(1));
        Client.Tell(ClientOutcomeTests.Results(second, (3, CommandStatus.SessionExpired, new byte[8]), (3, CommandStatus.NotRepeated, default)));
        Assert.Equal(Outcome.Unknown, Ended().Outcome);
    }

    [Fact]
    public void A_late_session_expiry_makes_an_idle_client_open_a_new_session()
    {
        StartOpen();
        Send(new Set("a", Bytes("v")));
        var sent = Next();
        Answer(sent);
        Ended();
        Client.Tell(ClientOutcomeTests.Results(sent, (3, CommandStatus.SessionExpired, new byte[8])));
        Send(new Set("b", Bytes("v")));
        var open = Next();
        Assert.NotEqual(sent.Session, open.Session);
        Answer(open);
        Answer(Next());
        Assert.Equal(Outcome.Done, Ended().Outcome);
    }

    [Fact]
    public void When_no_id_is_left_the_command_fails()
    {
        Start();
        Send(new Set("k", Bytes("v")));
        Client.Tell(ClientOutcomeTests.Results(Next(), (1, CommandStatus.SessionExpired, BitConverter.GetBytes(ulong.MaxValue))));
        var reply = Ended();
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Contains("no session id", reply.Error, StringComparison.Ordinal);
        ExpectSilence(TimeSpan.FromSeconds(5));
    }

    /// <summary>Another client's opening.</summary>
    private void Open(ulong session) =>
        Assert.Single(State.Execute(BatchWriter.Block(session, 1, [(1, default)]), wantsResults: true));
}
