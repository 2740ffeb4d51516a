using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Consumer;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// The folder Consumer holds a program that was written for 0.1.0 by its README and docs, and is never adapted. It
/// compiles, and does what it did.
/// </summary>
public sealed class ConsumerTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly ReplicaId[] Ids = [new(1, 1), new(1, 2), new(1, 3)];

    [Fact]
    public async Task A_client_and_a_replica_of_its_own_system_work()
    {
        var data = Directory.CreateTempSubdirectory("paxi-consumer-").FullName;
        var addresses = Addresses();
        var file = Path.Combine(data, "cluster.hocon");
        await File.WriteAllLinesAsync(file, addresses.Select(static pair => $"paxi.address.\"{pair.Key}\" = \"{pair.Value}\""));
        var settings = ConfigurationFactory.ParseString($"data = \"{data}\"");
        await RunAsync(
            [.. addresses.Select(pair => ReadmeSamples.Build(pair.Key, addresses, pair.Value.Port!.Value, settings))],
            async client =>
        {
            Assert.Equal("world", await ReadmeSamples.TypedAsync(file).WaitAsync(Patience));
            var reply = await ReadmeSamples.AskAsync(client).WaitAsync(Patience);
            Assert.Equal((Outcome.Done, "world"), (reply.Outcome, Encoding.UTF8.GetString(reply.Value!.Value.Span)));
        });
        Directory.Delete(data, recursive: true);
    }

    [Fact]
    public async Task A_state_machine_of_its_own_works()
    {
        var addresses = Addresses();
        await RunAsync([.. addresses.Select(pair => BuildCounter(pair.Key, addresses, pair.Value.Port!.Value))],
            static async client =>
        {
            for (var round = 1L; round <= 3; round++)
            {
                var result = await client.InvokeAsync(CountingMachine.Add(42)).WaitAsync(Patience);
                Assert.Equal(round, BinaryPrimitives.ReadInt64LittleEndian(result.Span));
            }

            await Assert.ThrowsAsync<PaxiFailedException>(
                () => client.InvokeAsync(CountingMachine.Add(13)).WaitAsync(Patience));
        });
    }

    [Fact]
    public void A_protocol_of_its_own_passes()
    {
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var report = SimulationRun.Run(new SequencerProtocol(), new RunOptions
            {
                Seed = seed,
                Zones = 1,
                Nodes = 3,
                Operations = 200,
                Clients = 8,
                Faults = FaultChoice.Parse("swarm"),
            });
            Assert.True(report.Passed,
                string.Create(CultureInfo.InvariantCulture, $"seed {seed}: {report.Violation} {report.Undecided}"));
        }
    }

    private static KeyValuePair<ReplicaId, Address>[] Addresses()
    {
        var ports = FreePorts.Take(Ids.Length);
        return
        [
            .. Ids.Select((id, index) => KeyValuePair.Create(id, new Address("akka.tcp", "paxi", "127.0.0.1", ports[index]))),
        ];
    }

    private static IHost BuildCounter(ReplicaId self, IReadOnlyList<KeyValuePair<ReplicaId, Address>> addresses,
        int port)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("paxi", (akka, _) => akka.WithRemoting("127.0.0.1", port).WithPaxi(new PaxiOptions
        {
            Self = self,
            Addresses = addresses,
            Protocol = ProtocolList.Find("paxos"),
            Store = static () => new MemoryJournalStore(),
            StateMachine = static () => new CountingMachine(),
        }));
        return builder.Build();
    }

    private static async Task RunAsync(IHost[] hosts, Func<PaxiClient, Task> use)
    {
        try
        {
            await Task.WhenAll(hosts.Select(static host => host.StartAsync())).WaitAsync(Patience);
            await use(PaxiExtension.Get(hosts[1].Services.GetRequiredService<ActorSystem>()).Client);
        }
        finally
        {
            await Task.WhenAll(hosts.Select(static host => host.StopAsync())).WaitAsync(Patience);
            Array.ForEach(hosts, static host => host.Dispose());
        }
    }
}
