namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// After a power cut, the first seed node starts before the others, with an empty disk and its usual file. It must not
/// create a second cluster, even for an operator who runs <c>paxi bootstrap</c>, and must replace its old vote itself.
/// </summary>
internal sealed class LostFirstSeed() : ClusterEvent("kill all, and restart the first seed node first and empty")
{
    /// <summary>The exit status of <c>paxi bootstrap</c> if it certainly has created no cluster.</summary>
    private const int NotCreated = 1;

    public override bool RestartsVoters => true;

    public override async Task BeginAsync(Round round)
    {
        var (voters, first) = (round.Cluster.Listed, round.Cluster.Listed[0]);
        await Task.WhenAll(voters.Select(voter => voter.KillAsync()));
        Directory.Delete(Path.Combine(first.Machine.Data, first.Id), recursive: true);
        first.IsChanging = true;
        first.Start(NodeState.Arriving);
        await first.LetStartAsync();
        var status = await round.Sandbox.RunAsync("bootstrap", "--at", first.Machine.HttpAddress, "--timeout", "3");
        if (status != NotCreated)
        {
            throw new ExpectationException($"paxi bootstrap at the empty {first.Id} exits with {status}.");
        }

        if (await first.DescribeAsync("/health") == "ok")
        {
            throw new ExpectationException($"The empty {first.Id} serves while all other voters are down.");
        }

        foreach (var voter in voters.Skip(1))
        {
            voter.Start();
        }
    }

    public override async Task ContinueAsync(Round round)
    {
        var first = round.Cluster.Listed[0];
        await first.UntilVotesAsync();
        (first.State, first.IsChanging) = (NodeState.Intact, false);
    }
}
