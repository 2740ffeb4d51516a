using Paxi.Actors.Configuration;
using Paxi.Actors.Gateway;
using Paxi.Node.Configuration;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

public sealed class SpellingTests
{
    [Theory]
    [InlineData("leader.preferred-zones", "[2, 1]", "2, 1")]
    [InlineData("leader.preferred-zones", "[2]", "2")]
    [InlineData("leader.preferred-zones", "[]", null)]
    [InlineData("store.history-bytes", "1.5 MB", "1500000")]
    [InlineData("batch.max-bytes", "0.5m", "524288")]
    public void A_list_or_a_fraction_is_shared_in_a_form_that_every_release_reads(
        string key, string value, string? shared) =>
        Assert.Equal(shared, SharedSettings.Of(Parse($"{key} = {value}"), "paxos").GetValueOrDefault(key));

    [Fact]
    public void Lists_and_fractions_are_read()
    {
        var section = Parse("store.quota = 1.5 GB, leader.preferred-zones = [2, 1]").Section;

        Assert.Equal(1_500_000_000, StoreQuota.DefaultOf(section, memoryBytes: null));
        Assert.Equal("2 1", string.Join(' ', PreferredZonesSetting.Read(section)));
    }

    [Theory]
    [InlineData("fz = 1", "did you mean grid.fz?")]
    [InlineData("store.quota = 1.5", "a size")]
    [InlineData("leader.preferred-zones = [2, 2]", "different zone numbers")]
    [InlineData("leader.preferred-zones = [[2], { a = 1 }]", "different zone numbers")]
    [InlineData("leader.preferred-zones { a = 1 }", "different zone numbers")]
    public void A_mistake_is_explained(string line, string message) => Assert.Contains(
        message, Assert.Throws<ConfigurationException>(() => Parse(line)).Message, StringComparison.Ordinal);

    private static PaxiSettings Parse(string line) => Deployment.Of(PaxiSettings.Parse(
        "test", $"paxi {{\naddress.\"1.1\" = \"akka.tcp://paxi@127.0.0.1:1735\"\n{line}\n}}",
        SettingsOverrides.None)).Settings;
}
