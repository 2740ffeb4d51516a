using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;

namespace Paxi.Node.Monitoring;

/// <summary>
/// The status of a replica for health checks, which need no permission. It is cached briefly, so that any number of
/// callers cause little work for the replica.
/// </summary>
internal sealed class HealthProbe(ReplicaAccess access)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private Task<ParsedStatus?>? _status;
    private long _asked;

    /// <summary>Null if the replica does not answer.</summary>
    public Task<ParsedStatus?> StatusAsync()
    {
        lock (_lock)
        {
            if (_status is null || (_status.IsCompleted && Stopwatch.GetElapsedTime(_asked) > MaxAge))
            {
                (_status, _asked) = (AskAsync(), Stopwatch.GetTimestamp());
            }

            return _status;
        }
    }

    public async Task<bool> IsReadyAsync() =>
        await StatusAsync() is { } status && status.FindProblem(!access.ProposesAnywhere) is null;

    private async Task<ParsedStatus?> AskAsync()
    {
        try
        {
            return (await access.Replica.Ask<ReplicaStatus>(StatusRequest.Instance, Timeout)).Parse();
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
