using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Core.Status;
using Paxi.Node.Rest;

namespace Paxi.Node.Etcd;

/// <summary>Whether the replica knows a leader, for callers that require one. However many they are, it is seldom asked.</summary>
internal sealed class LeaderProbe(ReplicaAccess access)
{
    /// <summary>So many looks in a row without a leader end a stream: an ordinary election does not.</summary>
    private const int MaxMisses = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Age = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private Task<bool>? _probe;
    private long _probed;
    private volatile bool _hasKnownOne;

    public static bool IsRequired(EtcdCall call) => call.RequiresLeader;

    /// <summary>Looks until the replica knows its first leader, or the node stops.</summary>
    public async Task StartAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested && !await IsReadyAsync())
        {
            await Task.Delay(Age, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _hasKnownOne = true;
    }

    /// <summary>
    /// True also where the protocol needs none, and before the first one. A member of etcd serves nobody until then, so its clients
    /// wait through a restart of all; "no leader" would end their watches for good.
    /// </summary>
    public Task<bool> IsKnownAsync()
    {
        if (!_hasKnownOne)
        {
            return Task.FromResult(true);
        }

        lock (_gate)
        {
            if (_probe is null || (_probe.IsCompleted && Stopwatch.GetElapsedTime(_probed) > Age))
            {
                (_probe, _probed) = (IsReadyAsync(), Stopwatch.GetTimestamp());
            }

            return _probe;
        }
    }

    /// <summary>Returns when it is cancelled, by whomever.</summary>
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

    /// <summary>Null when it does not answer.</summary>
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
