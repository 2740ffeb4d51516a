using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Gets a replica's status for a health check, with one request at a time. A replica does not answer a request that it
/// denies, so after an unanswered request the next one is postponed, and no check waits for it. Thread-safe.
/// </summary>
/// <param name="ask">Requests the status. It returns null if there is no answer.</param>
/// <param name="time">The clock.</param>
internal sealed class StatusProbe(Func<Task<ReplicaStatus?>> ask, TimeProvider time)
{
    /// <summary>Half of the default timeout of a Kubernetes probe.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private Request? _request;

    /// <summary>Asks the replica to which the client sends reads of that mode.</summary>
    public static StatusProbe Of(PaxiClient client, ReadMode? mode) =>
        new(() => AskAsync(client.Actor, mode), MachineTime.Instance);

    /// <returns>The current status, or the previous one if the answer is late, or null if it is unknown.</returns>
    public async Task<ReplicaStatus?> GetAsync(CancellationToken cancellation)
    {
        var request = CurrentRequest();
        var remaining = request.Wait - time.GetElapsedTime(request.SentAt);
        if (remaining > TimeSpan.Zero)
        {
            Task waiting = request.Answer.WaitAsync(remaining, time, cancellation);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return request.Latest;
    }

    private static async Task<ReplicaStatus?> AskAsync(IActorRef client, ReadMode? mode)
    {
        try
        {
            var target = await client.Ask<object>(new ClientConnections.TargetQuery(mode), RequestTimeout)
                .ConfigureAwait(false);
            var replica = target is ClientConnections.Target(var system, { } address)
                ? await RosterLookup.FindReplicaAsync(system, address, RequestTimeout).ConfigureAwait(false)
                : null;
            return replica is null ? null : await replica.Ask<object>(StatusRequest.Instance, RequestTimeout)
                .ConfigureAwait(false) as ReplicaStatus;
        }
        catch (Exception silence)
            when (silence is AskTimeoutException or OperationCanceledException or SchedulerException)
        {
            return null;
        }
    }

    private Request CurrentRequest()
    {
        lock (_lock)
        {
            return _request = _request switch
            {
                null => Send(MaxWait, previous: null),
                { Answer.IsCompleted: false } => _request,
                { Latest: { } status } => Send(MaxWait, status),
                _ when time.GetElapsedTime(_request.SentAt) < RetryInterval => _request,
                _ => Send(TimeSpan.Zero, previous: null),
            };
        }

        Request Send(TimeSpan wait, ReplicaStatus? previous) => new(ask(), time.GetTimestamp(), wait, previous);
    }

    private sealed record Request(Task<ReplicaStatus?> Answer, long SentAt, TimeSpan Wait, ReplicaStatus? Previous)
    {
        public ReplicaStatus? Latest => Answer switch
        {
            { IsCompleted: false } => Previous,
            { IsCompletedSuccessfully: true } => Answer.Result,
            _ => null,
        };
    }
}
