using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Actors.Tests.Replicas;

public sealed class RecentFailuresTests
{
    [Fact]
    public void A_failure_counts_until_it_is_older_than_the_window()
    {
        var failures = new RecentFailures(TimeSpan.FromSeconds(10));
        int[] seconds = [0, 5, 10, 11, 21, 100];

        Assert.Equal([1, 2, 3, 3, 2, 1], [.. seconds.Select(at => failures.Add(TimeSpan.FromSeconds(at)))]);
    }
}
