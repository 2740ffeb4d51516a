using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>No replica is sent what a frame of the network has no room for, whatever clients write; and what takes long because it is much comes to its end.</summary>
public sealed class OwnersSizesTests() : OwnersSpec("retransmit-interval = 50ms, heartbeat-interval = 20ms, election-timeout = 100ms", zones: 1)
{
    /// <summary>For the headers of the network.</summary>
    private const int MostBytes = SystemConfiguration.MaxFrameBytes - 4096;

    [Fact]
    public void A_transaction_whose_change_does_not_fit_a_message_is_refused_without_effect()
    {
        ChangeOf = static _ => new byte[4_300_000];
        Own("x");
        Own("y");
        Propose("x,y=1");
        var refusal = Assert.Single(Assert.Single(Vote()).Proposals).Share!;
        Assert.Equal(ShareKind.Refusal, refusal.Kind);
        var reason = System.Text.Encoding.UTF8.GetString(refusal.States[0].Span);
        Assert.StartsWith("the transaction is too large with the names and states of its objects: 4300", reason, StringComparison.Ordinal);
        Assert.Equal("0", Status("waiting"));
    }

    [Fact]
    public void Parts_that_exceed_a_message_together_are_sent_in_several()
    {
        ChangeOf = static _ => new byte[4_150_000];
        Own("x");
        Own("y");
        Propose("x,y=1");

        var rounds = Vote();

        Assert.Equal(["x", "y"], rounds.Select(static round => Assert.Single(round.Proposals).Place.Object.ToString()));
        Assert.All(rounds, static round => Assert.InRange(round.SizeHint, 0, MostBytes));
        Assert.Equal("1", Status("committed"));
    }

    [Fact]
    public void A_command_that_no_message_holds_is_refused()
    {
        Propose("x=" + new string('v', SystemConfiguration.MaxFrameBytes - 1000));
        Assert.Empty(Sent<Prepare>());
        Assert.StartsWith("the command is too large", Refusal(), StringComparison.Ordinal);
    }

    /// <summary>A state machine may have long names. What is decided is told by them, on a round where there is room, else in messages of its own.</summary>
    [Fact]
    public void Decisions_are_announced_in_messages_that_fit()
    {
        const int Objects = 100;
        string[] keys = [.. Enumerable.Range(0, Objects).Select(static number => $"{number:000}{new string('n', 16_000)}")];
        for (var index = 0; index < Objects; index++)
        {
            Propose($"{keys[index]}=1", session: (ulong)index + 1);
            PromisedByAll(keys[index], Ballot(1, "1.1"));
        }

        Assert.Equal(Objects, Vote().Count);
        Propose("x=1");
        PromisedByAll("x", Ballot(1, "1.1"));
        Assert.Empty(Sent<Accepts>()[0].Message.Decided);
        Advance(25);
        var commits = Sent<DecidedUpTo>().Where(static sent => sent.To == Replica("1.2")).Select(static sent => sent.Message).ToList();
        Assert.Equal(2, commits.Count);
        Assert.All(commits, static message => Assert.InRange(message.SizeHint, 0, (1 << 20) + 100));
        Assert.Equal(keys, commits.SelectMany(static message => message.Places).Select(static place => place.Object.ToString()));
    }

    /// <summary>An acceptor may have to tell more votes than fit the time after which an owner gives up for want of a quorum.</summary>
    [Fact]
    public void Phase_1_lasts_as_long_as_votes_come()
    {
        Propose("x=1");
        for (var slot = 1; slot <= 10; slot++)
        {
            Advance(200);
            var vote = new Proposal(new Place(Key("x"), Ballot(0, "1.3"), slot), Block(5, slot, "x=old"), Decided: slot - 1);
            Tell(new Promise(Replica("1.2"), Key("x"), Ballot(1, "1.1"), slot, IsLast: false, 0, 0, [vote]));
            Assert.Contains(Sent<Prepare>(), sent => sent.To == Replica("1.2") && sent.Message.FirstSlot == slot + 1);
        }

        Promised("1.2", "x", Ballot(1, "1.1"), first: 11);
        PromisedByAll("x", Ballot(1, "1.1"));
        Assert.Equal("x=old", Text(Vote()[0].Proposals[0].Batch));

        // Without any there is no quorum.
        Propose("y=1", sequence: 2);
        Advance(400);
        Assert.Equal("0", Status("waiting"));
    }

    private string Refusal()
    {
        var block = Assert.Single(Assert.Single(Told<Executed>()).Blocks);
        var results = new WireReader(block.Results);
        results.VarInt();
        Assert.Equal((byte)CommandStatus.Invalid, results.Byte());
        return System.Text.Encoding.UTF8.GetString(results.Bytes().Span);
    }
}
