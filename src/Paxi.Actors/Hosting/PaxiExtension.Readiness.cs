using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <content>Whether the replica of this system takes requests.</content>
public sealed partial class PaxiExtension : IEmbeddedPaxi
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReadinessInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Null while the replica is ready: it is a voter, has caught up, exchanges messages with a quorum, and knows a
    /// leader where its protocol needs one. Its disk must respond, and it must not have diverged. Otherwise one line
    /// that says what is missing. Takes 3 s at most.
    /// </summary>
    public async Task<string?> WhyNotReadyAsync(CancellationToken cancellationToken = default) =>
        WhyNotReady(await StatusAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Completes when the replica is ready. That needs other replicas, so await it after the host has started, and not
    /// during startup: a deployment that starts one process after the other would wait forever.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The system hosts no replica or has terminated, or the replica has failed.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public async Task WhenReadyAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            RequireReplica();
            switch (await StatusAsync(cancellationToken).ConfigureAwait(false))
            {
                case { State: ReplicaState.Failed } failed:
                    throw new InvalidOperationException($"replica {_self} has failed: {failed.Reason}");
                case { } status when WhyNotReady(status) is null:
                    return;
            }

            await Task.Delay(ReadinessInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    internal string? WhyNotReady(ReplicaStatus? status) => (status, _host?.Vote.WhyNotJoined) switch
    {
        (null, _) when Replica is null => _start.WhyWaiting ?? "this actor system has not started a replica",
        (null, _) => "the replica does not answer; it may be reading its journal",
        ({ State: ReplicaState.Running }, { } joining) =>
            status.Parse().Links.Mismatched.IsEmpty
                ? joining
                : $"{joining}; {status.WhyNotReady(_needsLeader)}",
        ({ State: ReplicaState.Starting }, { } joining) => $"{status.WhyNotReady(_needsLeader)}; {joining}",
        _ => status.WhyNotReady(_needsLeader),
    };

    internal async Task<ReplicaStatus?> StatusAsync(CancellationToken cancellation)
    {
        if (_whyStopped is { } reason)
        {
            return new ReplicaStatus(_self!.Value, ReplicaState.Failed, reason, []);
        }

        try
        {
            return Replica is { Replica: var replica } && !_system.WhenTerminated.IsCompleted
                ? await replica.Ask<ReplicaStatus>(StatusRequest.Instance, StatusTimeout, cancellation).ConfigureAwait(false)
                : null;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private void RequireReplica()
    {
        if (_self is null || _system.WhenTerminated.IsCompleted)
        {
            throw new InvalidOperationException(
                $"the actor system {_system.Name} {(_self is null ? "hosts no replica" : "has terminated")}");
        }
    }

    private async Task LogOutagesAsync(PaxiOptions options)
    {
        var shutdown = CoordinatedShutdown.Get(_system);
        var outages = new OutageLog(
            options.Protocol, _settings.Value.Section, line => Log.Warning("Replica {0} {1}", options.Self, line),
            line => Log.Info("Replica {0} {1}", options.Self, line));
        try
        {
            while (true)
            {
                await Task.Delay(OutageLog.Interval).ConfigureAwait(false);
                var status = await StatusAsync(default).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                if (shutdown.ShutdownReason is not null || _system.WhenTerminated.IsCompleted)
                {
                    return;
                }

                var now = TimeSpan.FromMilliseconds(Environment.TickCount64);
                outages.Observe(status?.Parse(), _host!.Vote.Epoch, now);
            }
        }
        catch (SchedulerException)
        {
            // The actor system is terminating.
        }
    }

    async Task<HealthCheckResult> IEmbeddedPaxi.CheckReplicaAsync(HealthStatus failure, CancellationToken cancellation)
    {
        var status = await StatusAsync(cancellation).ConfigureAwait(false);
        return ReplicaHealthCheck.Result(status, WhyNotReady(status), failure);
    }
}
