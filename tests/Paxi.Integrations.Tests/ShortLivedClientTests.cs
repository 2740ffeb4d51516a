using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

[Trait("Category", "medium")]
public sealed class ShortLivedClientTests
{
    [Fact]
    public async Task AClientActorKeepsNoDisposedClientAliveAndEndsTheLeasesOfTheOthers()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"));
        var actor = ((PaxiClient)replica.Client).Actor;
        await using var kept = new PaxiClient(actor);
        await using var lease = await kept.GrantLeaseAsync(TimeSpan.FromHours(1));
        var disposed = await Task.Run(() =>
        {
            using var client = new PaxiClient(actor);
            return new WeakReference(client);
        });

        GC.Collect();
        Assert.False(disposed.IsAlive);

        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lease.Lost.Register(lost.SetResult);
        actor.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        await lost.Task.WaitAsync(Eventually.WaitTimeout);
        Assert.Equal(FailureKind.ClientStopped, (await Assert.ThrowsAsync<PaxiFailedException>(
            () => kept.SetAsync("k", "v"))).FailureKind);
    }
}
