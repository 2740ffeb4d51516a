using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;

namespace Paxi.Node.Etcd;

/// <summary>Checks whether the replica knows a leader, for calls that require one. The result is cached.</summary>
internal sealed class LeaderProbe(ReplicaAccess access)
{
    /// <summary>This many failed checks in a row end a stream. An ordinary election takes less time.</summary>
    private const int MaxMisses = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxCacheAge = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private Task<bool>? _probe;
    private long _probedAt;
    private volatile bool _hasKnownLeader;

    public static bool IsRequired(EtcdCall call) => call.RequiresLeader;

    /// <summary>Polls until the replica knows its first leader, or the node stops.</summary>
    public async Task StartAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested && !await IsReadyAsync())
        {
            await Task.Delay(MaxCacheAge, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _hasKnownLeader = true;
    }

    /// <summary>
    /// Also true for a leaderless protocol, and until the first leader is known. An etcd member serves no calls until
    /// then, so its clients wait through a full restart. A "no leader" error would end their watches permanently.
    /// </summary>
    public Task<bool> IsKnownAsync()
    {
        if (!_hasKnownLeader)
        {
            return Task.FromResult(true);
        }

        lock (_gate)
        {
            if (_probe is null || (_probe.IsCompleted && Stopwatch.GetElapsedTime(_probedAt) > MaxCacheAge))
            {
                (_probe, _probedAt) = (IsReadyAsync(), Stopwatch.GetTimestamp());
            }

            return _probe;
        }
    }

    /// <summary>Cancels the source when the leader is lost. Returns once it is cancelled for any reason.</summary>
    public async Task CancelWhenLostAsync(CancellationTokenSource end)
    {
        try
        {
            for (var misses = 0; misses < MaxMisses; misses = await IsKnownAsync().WaitAsync(end.Token) ? 0 : misses + 1)
            {
                await Task.Delay(Interval, end.Token);
            }

            await end.CancelAsync();
        }
        catch (OperationCanceledException)
        {
            // The call has ended.
        }
    }

    /// <summary>Returns null if the replica does not answer.</summary>
    public async Task<ParsedStatus?> StatusAsync()
    {
        try
        {
            return (await access.Replica.Ask<ReplicaStatus>(StatusRequest.Instance, StatusTimeout)).Parse();
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private async Task<bool> IsReadyAsync() =>
        await StatusAsync() is { } status && status.AcceptsRequests(!access.ProposesAnywhere);
}
