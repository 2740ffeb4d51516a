using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Renews all leases of a client in batches, and reports lost ones. Each lease has one due time: for its next renewal
/// or, while a renewal is in flight, for its loss. The loop waits for no reply, calls no user code and has its own
/// thread while there are leases. A starved thread pool stops renewals, and must not also keep the holder from learning
/// of the loss.
/// </summary>
internal sealed class LeaseRenewer(StoreClientBase store)
{
    /// <summary>Limits each wait, because timers stop while the machine is suspended.</summary>
    private const long MaxWait = TimeSpan.TicksPerSecond;

    private const long RetryPause = 100 * TimeSpan.TicksPerMillisecond;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<long, HashSet<LeaseState>> _due = [];

    /// <summary>Wakes the loop; null while none runs.</summary>
    private Action? _wakeUp;
    private long _wakesAt;

    /// <param name="sentAt">When the grant or the last renewal was sent.</param>
    public void Add(LeaseState lease, long sentAt)
    {
        lock (_gate)
        {
            OnRenewed(lease, sentAt);
        }

        if (store.Closed.IsCancellationRequested)
        {
            Lose(lease);
        }
    }

    /// <summary>Stops renewing the lease and cancels its tokens, unless it was released.</summary>
    public void Lose(LeaseState lease)
    {
        lock (_gate)
        {
            if (lease.IsReleased)
            {
                return;
            }

            End(lease);
        }

        SignalLoss([lease]);
    }

    /// <summary>Stops renewing a lease that its holder gives up.</summary>
    public void Release(LeaseState lease)
    {
        lock (_gate)
        {
            lease.IsReleased |= !lease.HasEnded;
            End(lease);
        }
    }

    public void LoseAll()
    {
        List<LeaseState> all;
        lock (_gate)
        {
            all = [.. _due.Values.SelectMany(static leases => leases)];
            all.ForEach(End);
        }

        SignalLoss(all);
    }

    /// <summary>Called outside the lock, because callbacks may dispose of leases.</summary>
    private void SignalLoss(List<LeaseState> lost) =>
        store.Runtime.SignalLoss(lost.SelectMany(static lease => new[] { lease.Lost, lease.LostUnreleased }));

    private void End(LeaseState lease)
    {
        lease.HasEnded = true;
        Unschedule(lease);
        if (_due.Count == 0)
        {
            _wakeUp?.Invoke();
        }
    }

    /// <summary>Schedules the next renewal after a third of the time to live, which leaves time for retries.</summary>
    private void OnRenewed(LeaseState lease, long sentAt)
    {
        lease.Confirm(sentAt);
        Schedule(lease, lease.Rounded(sentAt + (lease.TimeToLive.Ticks / 3)));
    }

    private void Schedule(LeaseState lease, long time)
    {
        Unschedule(lease);
        if (!_due.TryGetValue(time, out var leases))
        {
            _due[time] = leases = [];
        }

        leases.Add(lease);
        lease.DueAt = time;
        if (_wakeUp is null)
        {
            _wakeUp = store.Runtime.StartLoop("paxi leases", ProcessDue);
        }
        else if (time < _wakesAt)
        {
            _wakeUp();
        }
    }

    private void Unschedule(LeaseState lease)
    {
        if (_due.TryGetValue(lease.DueAt, out var leases) && leases.Remove(lease) && leases.Count == 0)
        {
            _due.Remove(lease.DueAt);
        }
    }

    /// <returns>How long the loop may wait; null if no lease is left.</returns>
    private TimeSpan? ProcessDue()
    {
        var (renew, lost) = (new List<LeaseState>(), new List<LeaseState>());
        var next = CollectDue(renew, lost);
        SignalLoss(lost);
        if (next is not { } wakesAt)
        {
            return null;
        }

        foreach (var batch in renew.Where(static lease => lease.Key is null).Chunk(RenewLeases.MaxIds)
            .Concat(renew.Where(static lease => lease.Key is not null).Chunk(1)))
        {
            _ = RenewAsync(batch);
        }

        return TimeSpan.FromTicks(Math.Clamp(wakesAt - store.Now, TimeSpan.TicksPerMillisecond, MaxWait));
    }

    /// <returns>When the next lease is due; null if none is left.</returns>
    private long? CollectDue(List<LeaseState> renew, List<LeaseState> lost)
    {
        lock (_gate)
        {
            var now = store.Now;
            while (_due.Count > 0 && _due.First() is var (time, leases) && time <= now)
            {
                _due.Remove(time);
                foreach (var lease in leases)
                {
                    if (lease.LostAt <= now)
                    {
                        lease.HasEnded = true;
                        lost.Add(lease);
                    }
                    else
                    {
                        renew.Add(lease);
                        Schedule(lease, lease.LostAt);
                    }
                }
            }

            if (_due.Count == 0)
            {
                _wakeUp = null;
                return null;
            }

            return _wakesAt = _due.First().Key;
        }
    }

    private async Task RenewAsync(LeaseState[] leases)
    {
        var (sentAt, key) = (store.Now, leases[0].Key);

        // A confirmation counts until the lease is lost, and a new attempt would only queue behind this one. The
        // session sends the command again if it is lost. No command may have a timeout of more than a day.
        var timeout = Math.Clamp(leases.Max(static lease => lease.LostAt) - sentAt, 1, TimeSpan.TicksPerDay);
        StoreCommand command = key is null
            ? new RenewLeases([.. leases.Select(static lease => lease.Id)])
            : key.Renewal() with { HasPriority = true };
        command = command with { Timeout = TimeSpan.FromTicks(timeout) };
        Reply? reply = null;
        try
        {
            reply = await store.SendAsync(command, store.Closed).ConfigureAwait(false);
        }
        catch (Exception)
        {
            // A custom IPaxiClient threw, which counts as a failed renewal.
        }

        ApplyRenewalResults(leases, sentAt, (reply is { Outcome: Outcome.Done } ? reply.Store : null) switch
        {
            RenewResult result => result.TimesToLive,
            ConditionalResult result => [key!.IsRenewed(result) ? leases[0].TimeToLive : TimeSpan.Zero],
            _ => null,
        });
    }

    private void ApplyRenewalResults(LeaseState[] leases, long sentAt, IReadOnlyList<TimeSpan>? timesToLive)
    {
        var lost = new List<LeaseState>();
        lock (_gate)
        {
            var now = store.Now;
            for (var at = 0; at < leases.Length; at++)
            {
                var lease = leases[at];
                if (lease.HasEnded)
                {
                    continue;
                }

                if (timesToLive?[at] < lease.TimeToLive)
                {
                    End(lease);
                    lost.Add(lease);
                }
                else if (timesToLive is null)
                {
                    Schedule(lease, Math.Min(now + RetryPause, lease.LostAt));
                }
                else
                {
                    OnRenewed(lease, sentAt);
                }
            }
        }

        SignalLoss(lost);
    }
}
