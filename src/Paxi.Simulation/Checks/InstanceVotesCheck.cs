using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that an instance is committed only if a phase-2 quorum has durable votes for its batch in one ballot, and
/// that its dependencies include those of the votes.
/// </summary>
/// <param name="book">Votes count in the epoch in which they were given.</param>
internal sealed class InstanceVotesCheck(EpochBook book) : Check
{
    private readonly Dictionary<Instance, List<Vote>> _votes = [];
    private readonly HashSet<Instance> _committed = [];

    public override string Name => "committed by a quorum";

    public override string Source => "Ryabinin, Gotsman and Sutra, Making Democracy Work (2025): the commit protocol";

    internal override bool NeedsPaxosVotes => true;

    public override void Accepted(
        ReplicaId replica, Instance instance, Ballot ballot, BatchView batch, InstanceSet dependencies)
    {
        if (!_votes.TryGetValue(instance, out var votes))
        {
            _votes.Add(instance, votes = []);
        }

        var epoch = book.EpochOf(replica);
        if (book.QuorumsOf(epoch).IndexOf(replica) is >= 0 and var member)
        {
            votes.Add(new Vote(epoch, ballot, batch, dependencies, member));
        }
    }

    public override void Committed(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies)
    {
        if (!_committed.Add(instance))
        {
            return;
        }

        var view = BatchView.Of(batch);
        var chosen = (_votes.GetValueOrDefault(instance) ?? [])
            .Where(vote => vote.Batch == view && vote.Dependencies.IsWithin(dependencies))
            .GroupBy(static vote => (vote.Epoch, vote.Ballot))
            .Any(votes => book.QuorumsOf(votes.Key.Epoch)
                .IsPhase2Quorum(votes.Aggregate(VoteSet.Empty, static (all, vote) => all.With(vote.Member))));
        if (!chosen)
        {
            Violate(
                $"{replica} commits {instance} as {view} after {dependencies}, "
                + "but no phase-2 quorum has voted for that in one ballot and epoch");
        }
    }

    private sealed record Vote(long Epoch, Ballot Ballot, BatchView Batch, InstanceSet Dependencies, int Member);
}
