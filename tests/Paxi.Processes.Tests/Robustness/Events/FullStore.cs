using Paxi.Actors.Clients;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Ordinary writes use up the quota. At the end, their keys are deleted.</summary>
internal sealed class FullStore() : ClusterEvent("fill the store")
{
    private const int LargestBytes = 1 << 18, SizeRatio = 8;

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

        await round.Sandbox.ExpectAsync("the quota refuses a write", () => FillAsync(round));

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

    /// <summary>Values shrink after a refusal, and grow again if room appears, as it does after a sweep.</summary>
    private async Task<string?> FillAsync(Round round)
    {
        for (var (bytes, accepted) = (LargestBytes, 0); _keys < 1000;)
        {
            var reply = await round.Client.SendAsync(new Set(Key(round, _keys), new byte[bytes]));
            if (reply.Error is not { } error)
            {
                _keys++;
                bytes = ++accepted > SizeRatio ? Math.Min(bytes * SizeRatio, LargestBytes) : bytes;
            }
            else if (reply.FailureKind != FailureKind.StoreFull)
            {
                return error;
            }
            else if (bytes == 1)
            {
                return null;
            }
            else
            {
                (bytes, accepted) = (bytes / SizeRatio, 0);
            }
        }

        return $"{_keys} writes were accepted";
    }
}
