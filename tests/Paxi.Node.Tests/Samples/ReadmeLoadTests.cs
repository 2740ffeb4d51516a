using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Samples;

/// <summary>Replicas that are embedded as in the README, under a first real load.</summary>
public sealed class ReadmeLoadTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("Category", "processes")]
    public async Task TheEmbeddedSampleTakesLargeValuesAndManyAtOnce()
    {
        ReplicaId[] ids = [new(1, 1), new(1, 2), new(1, 3)];
        var ports = FreePorts.Take(ids.Length);
        KeyValuePair<ReplicaId, Address>[] addresses = [.. ids.Select(
            (id, index) => KeyValuePair.Create(id, new Address("akka.tcp", "paxi", "127.0.0.1", ports[index])))];
        var settings = ConfigurationFactory.ParseString("journal = memory");
        var hosts = ids.Select((id, index) => Build(id, addresses, ports[index], settings)).ToArray();
        try
        {
            await Task.WhenAll(hosts.Select(host => host.StartAsync())).WaitAsync(WaitTimeout);
            var systems = hosts.Select(host => host.Services.GetRequiredService<ActorSystem>());
            var clients = systems.Select(system => PaxiExtension.Get(system).Client).ToArray();
            foreach (var client in clients)
            {
                var value = new byte[300_000];
                Random.Shared.NextBytes(value);
                await client.SetAsync("large", value).WaitAsync(WaitTimeout);
                Assert.True((await clients[0].GetAsync("large").WaitAsync(WaitTimeout))!.Value.Span.SequenceEqual(value));
            }

            var sets = Enumerable.Range(0, 2000).Select(key => clients[1].SendAsync(new Set($"key-{key}", new byte[1000])));
            var replies = await Task.WhenAll(sets).WaitAsync(WaitTimeout);
            Assert.All(replies, reply => Assert.Equal((Outcome.Done, null), (reply.Outcome, reply.Error)));
        }
        finally
        {
            await Task.WhenAll(hosts.Select(host => host.StopAsync())).WaitAsync(WaitTimeout);
            Array.ForEach(hosts, host => host.Dispose());
        }
    }

    private static IHost Build(ReplicaId self, IReadOnlyList<KeyValuePair<ReplicaId, Address>> addresses, int port, Config settings)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("paxi", akka => akka
            .WithRemoting("127.0.0.1", port)
            .WithPaxi(new PaxiOptions { Self = self, Addresses = addresses, Protocol = ProtocolList.Find("paxos"), Settings = settings }));
        return builder.Build();
    }
}
