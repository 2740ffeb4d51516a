using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>On <c>wpaxos</c>, holders of a lock are killed and paused, and the owner of its key is killed.</summary>
public sealed class KeyLockFailureTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task The_lock_passes_on_when_holders_are_killed_and_paused_and_stays_when_its_owner_is_killed()
    {
        await using var cluster = new ProcessCluster(3, algorithm: "wpaxos");
        await cluster.StartAllAsync();
        await using var client = PaxiClient.Connect(
            PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None));
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await cluster.UntilAsync("the voters agree", async () =>
            (await client.SendAsync(new Conditional([Condition.Absent("k")], [], []))).Outcome == Outcome.Done);

        // A holder is killed. Once it is known to be dead, a process that tries only once gets the lock.
        await using var ann = Holder("ann");
        var annFence = await FenceAsync(ann);
        await ann.KillAsync();
        await cluster.UntilAsync("nobody leads", async () => await client.LeaderAsync("job", timeout.Token) is null);
        await using var bob = Holder("bob", "--try", "--", "sh", "-c", "echo $PAXI_LOCK_FENCE; exec sleep 120");
        var bobFence = await FenceAsync(bob);

        // A holder is paused until another has taken over.
        var campaign = client.ElectAsync("job", "own", new LockOptions { TimeToLive = Long }, timeout.Token);
        bob.Pause();
        await using var own = await campaign;
        bob.Resume();
        Assert.Equal(3, await bob.ExitStatusAsync(Long));

        // The replica that owns the key is killed, while another process waits.
        await using var eve = Holder("eve");
        await cluster.UntilAsync(
            "eve waits", async () => await client.GetAsync("job/.lock/next", timeout.Token) is not null);
        await cluster.KillAsync(await cluster.OwnerAsync(0, own.Key));
        await own.ProclaimAsync("still", timeout.Token);
        await cluster.UntilAsync("a guarded write is done", async () => await client.SendAsync(
            new Conditional([own.IsHeld], [new Put("k", default)], []))
                is { Store: ConditionalResult { Succeeded: true } });
        Assert.False(own.Lost.IsCancellationRequested);
        Assert.Empty(eve.Output);
        await own.DisposeAsync();

        long[] fences = [annFence, bobFence, own.Fence, await FenceAsync(eve)];
        Assert.Equal(fences.Distinct().Order(), fences);

        PaxiProcess Holder(string name, params string[] rest) =>
            PaxiProcess.Start(
                ["lock", "job", "--value", name, "--ttl", "3", "--config", cluster.ConfigurationFile, .. rest]);

        async Task<long> FenceAsync(PaxiProcess holder)
        {
            await cluster.UntilAsync(
                "the next holds the lock", () => Task.FromResult(holder.Output.Count > 0 || holder.HasExited));
            Assert.True(holder.Output.Count > 0, string.Join('\n', holder.Errors));
            return long.Parse(holder.Output[0].Split('\t')[0], CultureInfo.InvariantCulture);
        }
    }
}
