using Paxi.Node.Common;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class DurationsTests
{
    [Theory]
    [InlineData("1d", 86_400)]
    [InlineData("0.5 d", 43_200)]
    [InlineData("365d", 31_536_000)]
    [InlineData("1 second", 1)]
    [InlineData("366d", null)]
    [InlineData("-1d", null)]
    [InlineData("d", null)]
    public void A_time_to_live_may_be_in_days(string text, int? seconds) =>
        Assert.Equal(seconds, Durations.TryTimeToLive(text, out var time) ? (int)time.TotalSeconds : null);
}
