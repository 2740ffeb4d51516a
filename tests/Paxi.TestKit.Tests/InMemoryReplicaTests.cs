using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Protocols;
using Xunit;

namespace Paxi.TestKit.Tests;

[Trait("Category", "medium")]
public sealed class InMemoryReplicaTests
{
    [Fact]
    public async Task The_client_actor_answers_an_ask()
    {
        var timeout = TimeSpan.FromSeconds(90);
        await using var replica =
            await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"), settings: "client.timeout = 60s");
        Assert.Equal(Outcome.Done, (await replica.ClientActor.Ask<Reply>(new Set("k", "v"), timeout)).Outcome);
        Assert.Equal("v", (await replica.ClientActor.Ask<Reply>(new Get("k"), timeout)).Text);
    }

    [Fact]
    public async Task The_first_request_to_wpaxos_may_be_a_transaction()
    {
        await using var replica =
            await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"), settings: "client.timeout = 60s");
        Assert.Null((await replica.Client.SendAsync(new Transact([new Set("a", "v"), new Set("b", "v")]))).Error);
    }
}
