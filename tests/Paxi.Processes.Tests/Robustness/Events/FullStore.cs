using Paxi.Actors.Clients;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Ordinary writes use up the quota. At the end, their keys are deleted.</summary>
internal sealed class FullStore() : ClusterEvent("fill the store")
{
    private int _keys;
    private bool _hasEnded;

    public override Task BeginAsync(Round round) =>
        round.Cluster.HasQuorum ? ContinueAsync(round) : Task.CompletedTask;

    public override async Task ContinueAsync(Round round)
    {
        round.Cluster.IsFull = !_hasEnded;
        if (_hasEnded)
        {
            await Task.WhenAll(Enumerable.Range(0, _keys + 1).Select(key => round.DeleteAsync(Key(round, key))));
            return;
        }

        for (var bytes = 1 << 18; bytes > 0; bytes /= 8)
        {
            await round.Sandbox.ExpectAsync("the quota refuses a write", () => FillAsync(round, bytes));
        }

        // The lock of the workload may fit into the room that its previous holder has freed. This one does not.
        await round.Sandbox.RetryAsync("a new lock is acquired in the full store", async () =>
        {
            using var timer = new CancellationTokenSource(round.Sandbox.Timeout);
            await using var held = await round.Client.AcquireLockAsync(
                round.Key("new-lock"), new() { Value = new string('x', 2048) }, timer.Token);
        });
    }

    public override Task EndAsync(Round round)
    {
        _hasEnded = true;
        return Task.CompletedTask;
    }

    private static string Key(Round round, int key) => round.Key($"filler/{key}");

    private async Task<string?> FillAsync(Round round, int bytes)
    {
        for (; _keys < 1000; _keys++)
        {
            if (await round.Client.SendAsync(new Set(Key(round, _keys), new byte[bytes])) is { Error: { } error })
            {
                return error.Contains("store is full", StringComparison.Ordinal) ? null : error;
            }
        }

        return $"{_keys} writes were accepted";
    }
}
