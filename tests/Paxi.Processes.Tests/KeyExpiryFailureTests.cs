using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>On <c>wpaxos</c>, the holder of an expiring key fails together with the key's owner.</summary>
public sealed class KeyExpiryFailureTests
{
    private const int LostStatus = 7;

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    [ExtendedFact]
    public async Task A_key_expires_when_its_holder_and_owner_are_paused_or_killed_and_a_renewed_one_stays()
    {
        await using var cluster = new ProcessCluster(3, algorithm: "wpaxos");
        await cluster.StartAllAsync();
        await using var client = PaxiClient.Connect(
            PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None));
        using var timeout = new CancellationTokenSource(2 * Long);
        await cluster.UntilAsync("the voters agree", async () =>
            (await client.SendAsync(new Put("first", default))).Outcome == Outcome.Done);
        await using var watch = client.WatchBatchesAsync(KeyRange.Prefix("up/"), new(), timeout.Token)
            .GetAsyncEnumerator(timeout.Token);
        await watch.MoveNextAsync();
        await using var living = await client.GrantLeaseAsync(Long, timeout.Token);
        await client.PutAsync(new Put("living", default) { Lease = living.Id }, timeout.Token);

        await using var paused = await HolderAsync("up/paused");
        var owner = cluster[await cluster.OwnerAsync(0, "up/paused")];
        paused.Pause();
        owner.Pause();
        await ChangeAsync("up/paused", isPresent: false);
        owner.Resume();
        paused.Resume();
        Assert.Equal(LostStatus, await paused.ExitStatusAsync(Long));

        await using var killed = await HolderAsync("up/killed");
        await Task.WhenAll(killed.KillAsync(), cluster.KillAsync(await cluster.OwnerAsync(0, "up/killed")));
        await ChangeAsync("up/killed", isPresent: false);

        await cluster.UntilAsync("the other key is read", async () =>
            await client.SendAsync(new Scan(KeyRange.Of("living"))) is { Store: ScanResult { Count: 1 } });
        Assert.Equal(0, await client.CountAsync(KeyRange.Prefix("up/"), timeout.Token));
        Assert.False(living.Lost.IsCancellationRequested);

        // The script goes on after an unknown outcome. It ends only after it was resumed, however slow the machine is.
        async Task<PaxiProcess> HolderAsync(string key)
        {
            var options = $"--config '{cluster.ConfigurationFile}'";
            var holder = PaxiProcess.StartInScript($"""
                trap 'resumed=1' CONT
                id=$("$@" put {key} v --ttl 3 --timeout 60 {options} | sed 's/.* //')
                until "$@" lease renew "$id" --key {key} {options}; [ $? = 1 ] && [ "$resumed" ]; do sleep 0.3; done
                exit {LostStatus}
                """);
            await ChangeAsync(key, isPresent: true);
            await cluster.UntilAsync(
                "it has sent a renewal", () => Task.FromResult(holder.Output.Count + holder.Errors.Count > 0));
            return holder;
        }

        async Task ChangeAsync(string key, bool isPresent)
        {
            while (!watch.Current.Changes.Any(change => change.Key == key && change.Entry is not null == isPresent))
            {
                await watch.MoveNextAsync();
            }
        }
    }
}
