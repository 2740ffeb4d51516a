using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// The acceptor of WPaxos tells what it holds in chunks that a frame of the network has room for. Here it holds some votes below 512 KiB and behind them the hold of a transaction with
/// large values, as large as a frame has room for.
/// </summary>
public sealed class ChunkTests : RoleSpec
{
    private const int HoldBytes = WPaxosWire.MaxPartBytes - 2_000;
    private static readonly ObjectKey s_key = new("y");
    private static readonly Ballot s_ballot = Ballot(1, Second);
    private static readonly Place[] s_places = [new(new ObjectKey("x"), s_ballot, 9), new(s_key, s_ballot, 4)];

    public ChunkTests()
        : base("acceptor", protocol: WPaxosProtocol.WPaxos)
    {
        Vote(Make(1, 100_000));
        Vote(Make(2, 100_000));
        Vote(Make(3, 300_000));
        Vote(new Proposal(s_places[1], Actors.Commands.Batch.NoOp, new Share(
            ShareKind.Hold, new TransactionId(1, 1), s_places, Batch(new string('t', HoldBytes / 2)), [new byte[HoldBytes / 2], default]), 3));
        Vote(Make(5, 10));
    }

    /// <summary>Whoever asks for the next chunk begins behind the last vote; so it does not matter which release it is of.</summary>
    [Fact]
    public void A_promise_ends_before_the_vote_that_does_not_fit()
    {
        var slots = new List<string>();
        for (var first = 1L; ;)
        {
            Receive(new Prepare(Third, s_key, Ballot(7, Third), first));
            Advance(5);
            var promise = Assert.Single(Sent<Promise>());
            Assert.InRange(promise.SizeHint, 0, SystemConfiguration.MaxFrameBytes - 4096);
            slots.Add(Slots(promise.Votes));
            if (promise.IsLast)
            {
                break;
            }

            first = promise.Votes[^1].Place.Slot + 1;
        }

        Assert.Equal(["1 2 3", "4", "5"], slots);
    }

    [Fact]
    public void Holdings_end_before_the_part_that_does_not_fit()
    {
        Vote(new Proposal(new Place(new ObjectKey("z"), s_ballot, 1), Batch(new string('z', ChunkBytes - 100))));
        var slots = new List<string>();
        for (var (index, after) = (0L, 0L); ;)
        {
            Receive(new HoldingsRequest(Third, 1, index, after));
            var chunk = Assert.Single(Sent<Holdings>());
            Assert.True(chunk.AreValid());
            Assert.InRange(chunk.SizeHint, 0, SystemConfiguration.MaxFrameBytes - 4096);
            slots.Add(string.Join(", ", chunk.Objects.Select(static held => $"{held.Object} {Slots(held.Votes)}")));
            if (chunk.IsLast)
            {
                break;
            }

            (index, after) = (chunk.NextIndex, chunk.NextAfter);
        }

        Assert.Equal(["y 1 2 3", "y 4", "y 5", "z 1"], slots);
    }

    private const int ChunkBytes = AcceptorState.ChunkBytes;

    private static string Slots(IEnumerable<Proposal> votes) => string.Join(' ', votes.Select(static vote => vote.Place.Slot));

    private void Vote(Proposal proposal)
    {
        Receive(new Accepts(Second, 1, proposal.Place.Slot, [proposal], []));
        Advance(5);
        Assert.Empty(Assert.Single(Sent<Accepted>()).Refused);
    }

    private static Proposal Make(long slot, int bytes) => new(new Place(s_key, s_ballot, slot), Batch(new string('v', bytes), sequence: slot), Decided: slot - 1);
}
