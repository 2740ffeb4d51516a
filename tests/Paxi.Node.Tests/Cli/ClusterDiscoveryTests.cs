using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Paxi.Remoting.Discovery;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class ClusterDiscoveryTests
{
    [Theory]
    [InlineData("http://one.invalid:8080", false, true)]
    [InlineData("https://one.invalid:8080", true, true)]
    [InlineData("http://one.invalid:8080", true, false)]
    [InlineData("http://other.invalid:8080", false, false)]
    public void An_http_address_is_used_only_on_the_listed_host_and_without_losing_tls(
        string announced, bool usesTls, bool isUsed)
    {
        var listed = new ReplicaAddress(new ReplicaId(1, 1), Address.Parse("akka.tcp://paxi@one.invalid:4211"), null);
        var full = listed with { Rest = new Uri(announced) };
        var info = new ClusterInfo(
            listed.Id, listed.Id, 1, null, [full], ImmutableSortedDictionary<string, string>.Empty);

        Assert.Equal(isUsed ? full : listed, ClusterDiscovery.WithRest(listed, info, usesTls));
    }
}
