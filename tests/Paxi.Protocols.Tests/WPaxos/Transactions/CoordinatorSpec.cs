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

    /// <summary>What is proposed now, as <c>object slot kind</c>; the own zone votes for it.</summary>
    protected string Steps() => string.Join(", ", Vote().SelectMany(static round => round.Proposals)
        .Select(static proposal => $"{proposal.Place.Object} {proposal.Place.Slot} {proposal.Share?.Kind}".TrimEnd()));

    /// <summary>A quorum answers this replica's first phase 1 of the object with these votes.</summary>
    private protected void PromisedWith(params Proposal[] votes)
    {
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), votes[0].Place.Object.ToString(), Ballot(1, "1.1"), votes: votes);
        }
    }
}
