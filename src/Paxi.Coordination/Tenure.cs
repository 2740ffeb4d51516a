using Akka.Coordination;

namespace Paxi.Coordination;

/// <summary>
/// One continuous period of holding an Akka lease. It sends its own renewals instead of using the client's
/// <c>ILease</c>, because Akka sets the interval, and because <see cref="IsValid"/> must read the clock: right after a
/// process pause, no timer has fired yet.
/// </summary>
/// <param name="sent">When the lease was requested, as a timestamp of <paramref name="time"/>.</param>
/// <param name="time">A clock that keeps running while the machine is suspended, as the store's clock does.</param>
internal sealed class Tenure(LeaseRenewal renew, LeaseSettings settings, long sent, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>A renewal times out this long before the lease is lost, so that its error explains the loss.</summary>
    private static readonly TimeSpan TimeoutMargin = TimeSpan.FromMilliseconds(250);

    // The remaining 20% gives the holder time to stop after a loss, and allows for clock drift.
    private readonly TimeSpan _validity = settings.TimeoutSettings.HeartbeatTimeout * 0.8;
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _gate = new();
    private long _renewedAt = sent;
    private Action<Exception>? _onLost;

    /// <summary>Why the last renewal failed; null if it did not.</summary>
    private volatile Exception? _renewalError;

    public bool IsValid => !_ended.IsCancellationRequested && Left > TimeSpan.Zero;

    /// <summary>The time until the lease is lost, unless it is renewed.</summary>
    public TimeSpan Left => _validity - time.GetElapsedTime(Interlocked.Read(ref _renewedAt));

    /// <summary>Replaces the callback for a loss. Returns false if the lease is no longer valid.</summary>
    /// <param name="onLost">Runs on a thread of its own, and must not throw. Null keeps the earlier one.</param>
    public bool TrySetCallback(Action<Exception>? onLost)
    {
        lock (_gate)
        {
            if (!IsValid)
            {
                return false;
            }

            _onLost = onLost ?? _onLost;
            return true;
        }
    }

    /// <summary>Stops the renewals, without calling the callback or releasing the lease.</summary>
    public void Dispose() => End();

    /// <summary>Stops the renewals and calls the callback, at most once. The lease is left to expire.</summary>
    public void Lose(LeaseException reason)
    {
        if (End() is { } onLost)
        {
            new Thread(() => onLost(reason)) { IsBackground = true, Name = "paxi lease lost" }.UnsafeStart();
        }
    }

    /// <summary>Ends the tenure if it was not renewed in time. Returns whether it has ended.</summary>
    public bool EndIfOverdue()
    {
        if (Left <= TimeSpan.Zero)
        {
            Lose(Overdue());
        }

        return _ended.IsCancellationRequested;
    }

    public LeaseException Overdue() => new LeaseTimeoutException(
        $"lease {settings.LeaseName} is lost: Paxi has not renewed it for {_validity}", _renewalError);

    /// <summary>Renews until the lease is lost or this is disposed of.</summary>
    public async Task KeepAsync()
    {
        TenureWatchdog.Add(this);
        var interval = settings.TimeoutSettings.HeartbeatInterval;
        var retry = interval < RetryInterval ? interval : RetryInterval;
        while (IsValid)
        {
            try
            {
                var pause = _renewalError is null ? interval - (_validity - Left) : retry;
                await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, _ended.Token).ConfigureAwait(false);
                var now = time.GetTimestamp();
                var timeout = TimeSpan.FromTicks(Math.Max((Left - TimeoutMargin).Ticks, RetryInterval.Ticks));
                if (!await renew(timeout, _ended.Token).ConfigureAwait(false))
                {
                    Lose(new LeaseException(
                        $"lease {settings.LeaseName} is lost: its key has expired, or was deleted or overwritten"));
                }

                // Once the lease was reported as not held, a late renewal must not make it valid again.
                if (IsValid)
                {
                    Interlocked.Exchange(ref _renewedAt, now);
                }

                _renewalError = null;
            }
            catch (Exception fault)
            {
                _renewalError = _ended.IsCancellationRequested ? _renewalError : fault;
            }
        }
    }

    /// <summary>Stops the renewals. Only the first caller gets the callback.</summary>
    private Action<Exception>? End()
    {
        lock (_gate)
        {
            _ = _ended.CancelAsync();
            var onLost = _onLost;
            _onLost = null;
            return onLost;
        }
    }
}
