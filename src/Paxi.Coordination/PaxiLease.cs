using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;

namespace Paxi.Coordination;

/// <summary>
/// An Akka lease, stored as one key that holds the owner's name and expires <c>heartbeat-timeout</c> after its last
/// renewal. Get it from <see cref="LeaseProvider"/>. Thread-safe: calls take effect in order, and each completes within
/// <c>lease-operation-timeout</c>.
/// </summary>
/// <remarks>
/// A lease that is held when the actor system terminates is left to expire. The split-brain resolver relies on that.
/// </remarks>
public sealed class PaxiLease : Lease
{
    /// <summary>
    /// The HOCON path that <see cref="PaxiLeaseOption"/> uses. A section may also have any other path.
    /// </summary>
    public const string ConfigPath = "akka.coordination.lease.paxi";

    private readonly KeyLockClient _locks;
    private readonly LeaseKey _key;
    private readonly LeaseRecordKey _recordKey;
    private readonly ILoggingAdapter _log;
    private readonly Lock _gate = new();
    private Task _queue = Task.CompletedTask;

    // Only queued operations change these fields.
    private volatile Tenure? _tenure;
    private bool _isClosed;

    /// <summary>Creates the lease. <see cref="LeaseProvider"/> calls this constructor.</summary>
    /// <exception cref="ConfigurationException">The lease's section is invalid. The message says why.</exception>
    public PaxiLease(LeaseSettings settings, ExtendedActorSystem system)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(system);
        CheckKeys(settings.LeaseConfig, system.Settings.Config);
        Check("heartbeat-timeout", settings.TimeoutSettings.HeartbeatTimeout);
        Check("heartbeat-interval", settings.TimeoutSettings.HeartbeatInterval);
        Check("lease-operation-timeout", settings.TimeoutSettings.OperationTimeout);
        var (clients, prefix) = (LeaseClients.Of(system), settings.LeaseConfig.GetString("prefix", "akka/leases/"));
        _log = Logging.GetLogger(system, typeof(PaxiLease));
        var client = clients.For(settings);
        _locks = KeyLockClient.Of(StoreClient.Of(client));
        _key = new LeaseKey(client, prefix + settings.LeaseName, settings);
        _recordKey = new LeaseRecordKey(_locks, prefix + settings.LeaseName, settings);
        clients.Add(this);
    }

    /// <summary>
    /// Acquires the lease. Returns true if this owner holds it, even if it or an earlier process with its name already
    /// did, and false if another owner does. If the result is unknown, the task fails with a
    /// <see cref="LeaseException"/>, which is a <see cref="LeaseTimeoutException"/> if the store did not answer.
    /// </summary>
    public override Task<bool> Acquire() => Enqueue(timeout => AcquireAsync(null, timeout));

    /// <inheritdoc cref="Acquire()"/>
    /// <param name="leaseLostCallback">
    /// Called once if the lease is lost, but not for a release. It takes the place of the callback of an earlier call.
    /// It runs on a dedicated thread, so a starved thread pool does not delay it.
    /// </param>
    public override Task<bool> Acquire(Action<Exception> leaseLostCallback)
    {
        if (leaseLostCallback is null)
        {
            return Acquire();
        }

        var call = new TaskCompletionSource<Task>();
        var acquired = Enqueue(timeout => AcquireAsync(reason => Tell(leaseLostCallback, reason, call.Task), timeout));
        call.SetResult(acquired);
        return acquired;
    }

    /// <summary>
    /// Releases the lease. Returns true if this owner does not hold it afterwards, even if it never did. This also
    /// undoes a failed <see cref="Acquire()"/>. If the result is unknown, the task fails with a
    /// <see cref="LeaseException"/>, and the lease is no longer renewed.
    /// </summary>
    public override Task<bool> Release() => Enqueue(ReleaseAsync);

    /// <summary>
    /// Returns whether the lease is held. It becomes false at 80% of <c>heartbeat-timeout</c> after the last successful
    /// renewal was sent, which is before another owner can acquire it.
    /// </summary>
    public override bool CheckLease() => _tenure is { IsValid: true };

    /// <summary>Reports a held lease as lost, once the queued operations have completed.</summary>
    internal Task CloseAsync() => Enqueue(_ =>
    {
        _isClosed = true;
        _tenure?.Lose(new LeaseException($"lease {Settings.LeaseName} is lost: its actor system has terminated"));
        return Task.FromResult(true);
    });

    private static void CheckKeys(Config section, Config whole)
    {
        // Akka adds this section to that of every lease. It has the timeouts, and the sections of other leases.
        const string Inherited = "akka.coordination.lease";
        var reference = ConfigurationFactory.ParseString("client {}\nprefix = \"\"")
            .SafeWithFallback(whole.GetConfig(Inherited))
            .WithFallback(LeaseProvider.DefaultConfig().GetConfig(Inherited));
        KnownKeys.Check(section, reference, nameof(PaxiLease));
    }

    private static void Check(string key, TimeSpan time)
    {
        if (time < TimeSpan.FromMilliseconds(1) || time > TimeSpan.FromDays(1))
        {
            throw new ConfigurationException(
                $"{key} = {time}: it must be from 1ms to 1 day (in the section of PaxiLease)");
        }
    }

    private Task<bool> Enqueue(Func<CancellationToken, Task<bool>> operation)
    {
        lock (_gate)
        {
            var task = RunAsync(_queue, operation);
            _queue = task;
            return task;
        }
    }

    /// <summary>The timeout starts when an operation is queued, so all earlier ones time out before it does.</summary>
    private async Task<bool> RunAsync(Task before, Func<CancellationToken, Task<bool>> operation)
    {
        using var timeout = new CancellationTokenSource(Settings.TimeoutSettings.OperationTimeout);
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        try
        {
            return await operation(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is not LeaseTimeoutException && timeout.IsCancellationRequested)
        {
            throw new LeaseTimeoutException(
                $"lease {Settings.LeaseName}: no answer from Paxi within {Settings.TimeoutSettings.OperationTimeout}", fault);
        }
        catch (PaxiUnknownOutcomeException fault)
        {
            throw new LeaseTimeoutException($"lease {Settings.LeaseName}: {fault.Reply.Error}", fault);
        }
        catch (Exception fault) when (fault is not LeaseException)
        {
            throw new LeaseException($"lease {Settings.LeaseName}: {fault.Message}", fault);
        }
    }

    private async Task<bool> AcquireAsync(Action<Exception>? onLost, CancellationToken timeout)
    {
        if (_isClosed)
        {
            throw new LeaseException($"lease {Settings.LeaseName}: its actor system has terminated");
        }

        if (_tenure is { } held)
        {
            if (held.TrySetCallback(onLost))
            {
                return true;
            }

            held.Lose(held.Overdue());
            _tenure = null;
        }

        var key = await KeyAsync(timeout).ConfigureAwait(false);
        await key.RevokeAsync(timeout).ConfigureAwait(false);
        try
        {
            var sent = MachineTime.Instance.GetTimestamp();
            if (await key.TakeAsync(timeout).ConfigureAwait(false) is not { } renew)
            {
                return false;
            }

            var tenure = new Tenure(renew, Settings, sent, MachineTime.Instance);
            _tenure = tenure.TrySetCallback(onLost) ? tenure : throw tenure.Overdue();
            _ = tenure.KeepAsync();
            return true;
        }
        finally
        {
            // A split-brain resolver that fails to acquire downs its side without a release. The other side must find
            // the key free.
            if (_tenure is null)
            {
                key.Abandon();
            }
        }
    }

    private async Task<bool> ReleaseAsync(CancellationToken timeout)
    {
        _tenure?.Dispose();
        _tenure = null;
        var key = await KeyAsync(timeout).ConfigureAwait(false);
        await key.RevokeAsync(timeout).ConfigureAwait(false);
        await key.RemoveLeftoverAsync(timeout).ConfigureAwait(false);
        return true;
    }

    private async Task<ILeaseKey> KeyAsync(CancellationToken timeout) =>
        await _locks.IsNeededAsync(timeout).WaitAsync(timeout).ConfigureAwait(false) ? _recordKey : _key;

    /// <param name="call">Yields the task of the <c>Acquire</c> that set the callback. It must complete first.</param>
    private void Tell(Action<Exception> onLost, Exception reason, Task<Task> call)
    {
        try
        {
            Task.WaitAny(call.Result);
            onLost(reason);
        }
        catch (Exception fault)
        {
            _log.Error(fault, "The callback for the loss of lease {0} threw an exception.", Settings.LeaseName);
        }
    }
}
