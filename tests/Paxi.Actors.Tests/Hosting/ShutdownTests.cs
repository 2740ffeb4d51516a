using Akka;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Tests.Clients;
using Xunit;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>An embedded replica in Akka's coordinated shutdown.</summary>
[Trait("Category", "processes")]
public sealed class ShutdownTests(CounterHosts counters) : IClassFixture<CounterHosts>
{
    /// <summary>It stops a follower, because a leader's handover may time out on a busy machine.</summary>
    [Fact]
    public async Task After_the_first_phase_the_replica_declines_leadership_and_its_client_still_works()
    {
        var systems = counters.Hosts.ConvertAll(static host => host.Services.GetRequiredService<ActorSystem>());
        var replicas = systems.ConvertAll(PaxiExtension.Get);
        var write = new Invoke(CountingMachine.Add(1), IsReadOnly: false);
        var replies = await Task.WhenAll(replicas.Select(paxi => paxi.Client.SendAsync(write)));
        var leader = Array.FindIndex(CounterHosts.Ids, id => id == replies[0].Leader);
        var follower = (leader + 1) % replicas.Count;
        (TransferResult? transfer, Reply? reply) = (null, null);
        var shutdown = CoordinatedShutdown.Get(systems[follower]);
        shutdown.AddTask(CoordinatedShutdown.PhaseServiceUnbind, "application", async () =>
        {
            transfer = await replicas[leader].Replica!.TransferLeadershipAsync(CounterHosts.Ids[follower]);
            reply = await replicas[follower].Client.SendAsync(write);
            return Done.Instance;
        });

        await shutdown.Run(CoordinatedShutdown.ClrExitReason.Instance);

        Assert.Equal(Outcome.Done, reply?.Outcome);
        Assert.NotEqual(TransferOutcome.Transferred, transfer!.Outcome);
    }
}
