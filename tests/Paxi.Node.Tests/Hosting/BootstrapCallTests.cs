using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>What a caller concludes from the answers to its requests for a new cluster.</summary>
public sealed class BootstrapCallTests
{
    [Fact]
    public async Task A_request_without_an_answer_does_not_show_that_the_call_has_created_the_cluster()
    {
        var outcome = await RunAsync(Timeout.InfiniteTimeSpan, BootstrapState.Unanswered, BootstrapState.Exists);

        Assert.Equal((true, false, true), (outcome.Exists, outcome.IsCreated, outcome.MayExist));
    }

    [Fact]
    public async Task A_proposal_shows_that_the_call_has_created_the_cluster()
    {
        var outcome = await RunAsync(
            Timeout.InfiniteTimeSpan, BootstrapState.Proposed, BootstrapState.Unanswered, BootstrapState.Exists);

        Assert.True(outcome.IsCreated);
    }

    [Fact]
    public async Task A_timeout_after_a_request_without_an_answer_leaves_the_outcome_unknown()
    {
        var outcome = await RunAsync(TimeSpan.Zero, BootstrapState.Unanswered);

        Assert.StartsWith("it is unknown", outcome.Problem, StringComparison.Ordinal);
    }

    private static Task<BootstrapOutcome> RunAsync(TimeSpan timeout, params BootstrapState[] states)
    {
        var answers = new Queue<BootstrapState>(states);
        return BootstrapCall.RunAsync(
            () => Task.FromResult(new BootstrapAnswer(answers.Dequeue(), "")), timeout, CancellationToken.None);
    }
}
