using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Xunit;

namespace Paxi.Actors.Tests.Hosting;

[Trait("Category", "medium")]
public sealed class VoterRemovalTests
{
    private static readonly EpochView s_epoch = new(1, [new(1, 1)], []);

    [Fact]
    public Task A_replica_that_is_starting_does_not_report_the_voter_as_absent() =>
        Assert.ThrowsAsync<InvalidOperationException>(() => RemoveAsync("the replica is not running"));

    [Fact]
    public async Task A_repeated_call_waits_for_the_running_change()
    {
        Assert.False(await RemoveAsync(ChangeEnded.Busy, ChangeEnded.Redundant(s_epoch.Voters)));
        Assert.True(await RemoveAsync(ChangeEnded.Busy, null));
        await Assert.ThrowsAsync<TimeoutException>(() => RemoveAsync(ChangeEnded.Busy, ChangeEnded.Busy));
    }

    private static Task<bool> RemoveAsync(params string?[] errors)
    {
        var next = 0;
        return VoterRemoval.RunAsync(
            new(1, 2), _ => Task.FromResult(new ChangeEnded(s_epoch, errors[next++])), TimeSpan.FromTicks(1), default);
    }
}
