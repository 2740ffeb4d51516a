using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The owners role as the coordinator of transactions.</summary>
public abstract class CoordinatorSpec()
    : OwnersSpec("retransmit-interval = 50ms, heartbeat-interval = 20ms, election-timeout = 100ms")
{
    /// <summary>The only object for which phase 1 has begun since the last call.</summary>
    protected string Asked() =>
        Assert.Single(Sent<Prepare>().Select(static sent => sent.Message.Object.ToString()).Distinct());

    /// <summary>Asserts that exactly these slots are proposed, and lets the own zone vote for them.</summary>
    /// <param name="expected">Each proposal as <c>object slot kind</c>, separated by commas.</param>
    protected void VoteFor(string expected)
    {
        var proposed = VoteForAll();
        Assert.Equal(expected, proposed);
    }

    /// <summary>Lets the own zone vote for whatever is proposed, and describes that.</summary>
    protected string VoteForAll() => string.Join(", ", Vote().SelectMany(static round => round.Proposals)
        .Select(static proposal => $"{proposal.Place.Object} {proposal.Place.Slot} {proposal.Share?.Kind}".TrimEnd()));

    protected void AssertNothingIsProposed() =>
        Assert.DoesNotContain(Sent<Accepts>(), static sent => sent.To == Self && sent.Message.Proposals.Count > 0);

    /// <summary>A quorum answers this replica's first phase 1 of the object with these votes.</summary>
    private protected void PromisedWith(params Proposal[] votes)
    {
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), votes[0].Place.Object.ToString(), Ballot(1, "1.1"), votes: votes);
        }
    }
}
