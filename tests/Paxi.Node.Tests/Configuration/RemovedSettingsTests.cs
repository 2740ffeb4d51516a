using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

public sealed class RemovedSettingsTests : ConfigurationFiles
{
    private const string OfPreviousRelease = """
        {
          "paxi": 1, "from": "1.1", "founder": "1.1", "deployment": "00000000000000a1", "epoch": 1,
          "voters": ["1.1"], "before": [],
          "replicas": [{"id": "1.1", "address": "akka.tcp://paxi@127.0.0.1:4211", "http_address": null}],
          "settings": {"admin": "on", "bootstrap": "off", "reserve-v1": "on"},
          "sources": {"own": ["admin", "reserve-v1"], "deleted": [], "untraced": []}
        }
        """;

    [Theory]
    [InlineData("reserve-v1", "on")]
    [InlineData("bootstrap", "off")]
    public void A_file_with_a_removed_setting_is_refused(string key, string value) =>
        Assert.Matches($@"paxi\.{key}\b.*\(test\.hocon", RefusedPaxi($"{key} = {value}"));

    [Fact]
    public void A_removed_setting_of_a_peer_or_a_saved_copy_is_ignored()
    {
        var info = ClusterInfo.Parse(OfPreviousRelease)!;

        Assert.Equal(["admin"], info.Settings.Keys);
        Assert.Empty(info.InheritedKeys);
        Assert.True(SharedSettings.Create("a peer", info.Replicas, info.Settings).Admin);
    }
}
