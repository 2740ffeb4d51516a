using Akka.Coordination;

namespace Paxi.Coordination;

/// <summary>
/// One unbroken time of holding a lease. It renews the grant itself, and not by the client's <c>ILease</c>: Akka sets the interval,
/// and <see cref="IsValid"/> must go by the clock, since after a pause of the process no timer has fired yet.
/// </summary>
/// <param name="sent">When the grant was asked for, as a timestamp of <paramref name="time"/>.</param>
/// <param name="time">Its timestamps must go on while the machine is suspended, as the grant's time does.</param>
internal sealed class Tenure(LeaseKey key, LeaseSettings settings, long grant, long sent, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Timers stand still with a suspended machine, so the clock is looked at this often.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    // The last fifth is for those who hear of the loss to stop, and for clocks that differ in speed.
    private readonly TimeSpan _validity = settings.TimeoutSettings.HeartbeatTimeout * 0.8;
    private readonly CancellationTokenSource _ended = new();
    private long _sent = sent;

    public Action<Exception>? OnLost { get; set; }

    public bool IsValid => Left > TimeSpan.Zero;

    private TimeSpan Left => _validity - time.GetElapsedTime(Interlocked.Read(ref _sent));

    /// <summary>Ends the renewals, and leaves the grant as it is.</summary>
    public void Dispose() => _ended.Cancel();

    public LeaseException Overdue(Exception? cause = null) =>
        new LeaseTimeoutException($"lease {settings.LeaseName} is lost: Paxi has not renewed it for {_validity}", cause);

    /// <summary>Renews until the lease is lost, and tells why; or until this is disposed of.</summary>
    public async Task<LeaseException> KeepAsync()
    {
        using var overdue = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
        await using (time.CreateTimer(Look, null, LookInterval, LookInterval).ConfigureAwait(false))
        {
            return await RenewAsync(overdue).ConfigureAwait(false);
        }

        void Look(object? _)
        {
            if (!IsValid)
            {
                overdue.Cancel();
            }
        }
    }

    private async Task<LeaseException> RenewAsync(CancellationTokenSource overdue)
    {
        var interval = settings.TimeoutSettings.HeartbeatInterval;
        var retry = interval < RetryInterval ? interval : RetryInterval;
        Exception? cause = null;
        while (!overdue.IsCancellationRequested && Left is { Ticks: > 0 } left)
        {
            overdue.CancelAfter(left);
            try
            {
                var pause = cause is null ? interval - (_validity - left) : retry;
                await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, overdue.Token).ConfigureAwait(false);
                var now = time.GetTimestamp();
                if (!await key.RenewAsync(grant, overdue.Token).ConfigureAwait(false))
                {
                    Interlocked.Exchange(ref _sent, now - ((long)(_validity.TotalSeconds + 1) * time.TimestampFrequency));
                    return new LeaseException($"lease {settings.LeaseName} is lost: its key has ended, or was deleted or written");
                }

                // Who was told that it is not held must not be told otherwise without acquiring it.
                if (IsValid)
                {
                    Interlocked.Exchange(ref _sent, now);
                }

                cause = null;
            }
            catch (Exception fault)
            {
                cause = overdue.IsCancellationRequested ? cause : fault;
            }
        }

        return Overdue(cause);
    }
}
