using System.Text;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;
using Xunit;

namespace Paxi.Processes.Tests.Robustness;

[Trait("Category", "quick")]
public sealed class WatchCheckTests
{
    private readonly WatchEventCheck _events = new(hasTotalOrder: true);
    private readonly IdleKeyCheck _idle = new();
    private readonly CheckSuite _suite;

    public WatchCheckTests()
    {
        _suite = new CheckSuite([_events, _idle], () => TimeSpan.Zero);
        _events.Sent("k", "a");
        _events.Sent("k", "b");
        _events.Received(Change(5, "a"));
    }

    [Theory]
    [InlineData(6, "b", true)]
    [InlineData(5, "b", false)]
    [InlineData(6, "a", false)]
    [InlineData(6, "never sent", false)]
    [InlineData(6, null, false)]
    public void An_event_needs_its_own_write_and_a_higher_revision(long revision, string? value, bool isValid)
    {
        _events.Received(Change(revision, value));
        Assert.Equal(isValid, _suite.Violation is null);
    }

    [Fact]
    public void The_event_of_a_refused_write_is_a_violation()
    {
        _events.Refused("k", "a");
        Assert.NotNull(_suite.Violation);
    }

    [Fact]
    public void A_watcher_lags_without_the_stored_value_or_an_acknowledged_put()
    {
        Assert.Null(_events.FindLag([("k", "a")]));
        Assert.NotNull(_events.FindLag([("k", "b")]));
        Assert.NotNull(_events.FindLag([("k", null)]));
        _events.Acknowledged("k", "b");
        Assert.NotNull(_events.FindLag([("k", "a")]));
    }

    [Theory]
    [InlineData("a", "a")]
    [InlineData("a", null)]
    [InlineData(null, "a")]
    public void An_idle_key_is_reported_only_as_it_is(string? stored, string? reported)
    {
        _idle.Is("k", stored);
        Assert.True(_idle.TryCheck(Change(0, reported)));
        Assert.Equal(stored == reported, _suite.Violation is null);
    }

    private static KeyChange Change(long revision, string? value) => new(
        "k", revision, value is null ? null : new("k", Encoding.UTF8.GetBytes(value), 1, revision, 1, 0), null);
}
