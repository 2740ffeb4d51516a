using Paxi.TestKit.Checks;
using Xunit;

namespace Paxi.Processes.Tests.Robustness;

[Trait("Category", "quick")]
public sealed class CounterWatchCheckTests
{
    /// <param name="events">A number is a put, and a plus sign marks a gap.</param>
    [Theory]
    [InlineData("reset ready 1 2 ready 3 +7 reset 6 ready 7", true)]
    [InlineData("reset ready 2", false)]
    [InlineData("reset 1 ready 2 ready 4", false)]
    [InlineData("reset 5 ready +5", false)]
    [InlineData("reset 5 ready delete", false)]
    public void Only_a_reset_or_a_gap_excuses_a_missing_value(string events, bool isValid)
    {
        var check = new CounterWatchCheck();
        var suite = new CheckSuite([check], () => TimeSpan.Zero);
        foreach (var word in events.Split(' '))
        {
            check.Received(long.TryParse(word, out var value) ? "put" : word, value, word[0] == '+');
        }

        Assert.Equal(isValid, suite.Violation is null);
    }
}
