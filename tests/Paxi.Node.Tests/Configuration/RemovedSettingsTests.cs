using System.Text.Json.Nodes;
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
          "settings": {"admin": "on", "reserve-v1": "on"},
          "sources": {"own": ["admin", "reserve-v1"], "deleted": [], "untraced": []}
        }
        """;

    [Theory]
    [InlineData("reserve-v1", "off")]
    [InlineData("bootstrap", "on")]
    public void A_file_that_asks_for_removed_behavior_is_refused_with_advice(string key, string value) =>
        Assert.Matches(
            $@"^paxi\.{key} no longer exists: .*; delete this line \(test\.hocon", RefusedPaxi($"{key} = {value}"));

    [Fact]
    public void A_file_that_the_previous_release_shares_keeps_the_lines_that_make_it_safe() =>
        Assert.True(LoadPaxi("reserve-v1 = on, bootstrap = off, admin = on").Admin);

    [Fact]
    public void A_removed_setting_of_a_peer_or_a_saved_copy_is_ignored()
    {
        var info = ClusterInfo.Parse(OfPreviousRelease)!;

        Assert.Equal(["admin"], info.Settings.Keys);
        Assert.Empty(info.InheritedKeys);
        Assert.True(SharedSettings.Create("a peer", info.Replicas, info.Settings).Admin);
    }

    [Fact]
    public void A_peer_of_the_previous_release_still_inherits_the_versioned_api()
    {
        var sent = JsonNode.Parse(ClusterInfo.Parse(OfPreviousRelease)!.ToJson())!;

        Assert.Equal("on", (string?)sent["settings"]!["reserve-v1"]);
    }
}
