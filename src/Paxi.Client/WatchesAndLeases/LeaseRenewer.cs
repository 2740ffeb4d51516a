using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Core.Commands;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>
/// Renews all leases of a client in batches, and reports lost ones. Each lease has one due time: for its next renewal
/// or, while a renewal is in flight, for its loss. The loop waits for no reply, calls no user code and has its own
/// thread while there are leases. A starved thread pool stops renewals, and must not also keep the holder from learning
/// of the loss.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An event whose handle nobody asks for holds nothing to release.")]
internal sealed class LeaseRenewer(StoreClient store)
{
    /// <summary>Limits each wait, because timers stop while the machine is suspended.</summary>
    private const long MaxWait = TimeSpan.TicksPerSecond;

    private const long RetryPause = 100 * TimeSpan.TicksPerMillisecond;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<long, HashSet<HeldLease>> _due = [];
    private readonly ManualResetEventSlim _sooner = new(false, spinCount: 0);
    private long _wakesAt;
    private bool _isRunning;

    public async Task<ILease> GrantAsync(TimeSpan timeToLive, CancellationToken cancellation) =>
        await GrantAsync(new GrantLease(timeToLive) { Id = NewId() }, cancellation).ConfigureAwait(false);

    public async Task<HeldLease> GrantAsync(GrantLease grant, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(grant.TimeToLive, TimeSpan.Zero, "timeToLive");
        var sentAt = store.Now;
        var granted = await store.DoAsync<LeaseResult>(grant with { HasPriority = true }, cancellation)
            .ConfigureAwait(false);
        return Keep(new HeldLease(store, granted.Id, granted.TimeToLive), sentAt);
    }

    /// <summary>Renews a lease that another client was granted, once now and then periodically.</summary>
    /// <exception cref="StoreRefusedException">With <see cref="StoreFault.NoSuchLease"/>: it has ended.</exception>
    public async Task<HeldLease> AdoptAsync(long id, RangeSet? scope, CancellationToken cancellation)
    {
        var sentAt = store.Now;
        var renewed = await store.DoAsync<RenewResult>(new RenewLeases([id]) { LeaseScope = scope }, cancellation)
            .ConfigureAwait(false);
        return renewed.TimesToLive[0] is { Ticks: > 0 } timeToLive
            ? Keep(new HeldLease(store, id, timeToLive), sentAt)
            : throw StoreRefusedException.Of(StoreFault.NoSuchLease, $"the lease {id:x} has expired or was revoked");
    }

    /// <summary>Renews a lease that is kept in a key.</summary>
    /// <param name="renewedAt">When its time to live began, in ticks of <see cref="StoreClient.Now"/>.</param>
    public HeldLease Keep(IKeyLease key, TimeSpan timeToLive, long renewedAt, long id = 0) =>
        Keep(new HeldLease(store, id, timeToLive, key), renewedAt);

    private HeldLease Keep(HeldLease lease, long sentAt)
    {
        lock (_gate)
        {
            Confirm(lease, sentAt);
        }

        if (store.Closed.IsCancellationRequested)
        {
            Lose(lease);
        }

        return lease;
    }

    /// <summary>Stops renewing the lease and cancels its tokens, unless it was released.</summary>
    public void Lose(HeldLease lease)
    {
        lock (_gate)
        {
            if (lease.IsReleased)
            {
                return;
            }

            End(lease);
        }

        Signal([lease]);
    }

    /// <summary>Stops renewing a lease that its holder gives up.</summary>
    public void Release(HeldLease lease)
    {
        lock (_gate)
        {
            lease.IsReleased |= !lease.HasEnded;
            End(lease);
        }
    }

    public void LoseAll()
    {
        List<HeldLease> all;
        lock (_gate)
        {
            all = [.. _due.Values.SelectMany(static leases => leases)];
            all.ForEach(End);
        }

        Signal(all);
    }

    /// <summary>Called outside the lock, because callbacks may dispose of leases.</summary>
    private static void Signal(List<HeldLease> lost) =>
        LossSignals.Cancel(lost.SelectMany(static lease => lease.Signals));

    private void End(HeldLease lease)
    {
        lease.HasEnded = true;
        Unschedule(lease);
        if (_due.Count == 0)
        {
            _sooner.Set();
        }
    }

    /// <summary>
    /// The client chooses lease IDs, because a store that was restored from a backup would reuse its own, and two
    /// holders would then renew one lease. Another user could also predict the store's IDs.
    /// </summary>
    public static long NewId() =>
        Math.Max(1, BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue);

    /// <summary>An ID with which a full store grants the lease from its reserve for locks.</summary>
    public static long NewLockId() => LockWrites.LeaseId(NewId());

    private void Confirm(HeldLease lease, long sentAt)
    {
        lease.Confirm(sentAt);
        Schedule(lease, lease.Rounded(sentAt + (lease.TimeToLive.Ticks / 3)));
    }

    private void Schedule(HeldLease lease, long time)
    {
        Unschedule(lease);
        if (!_due.TryGetValue(time, out var leases))
        {
            _due[time] = leases = [];
        }

        leases.Add(lease);
        lease.DueAt = time;
        if (!_isRunning)
        {
            _isRunning = true;
            new Thread(Run) { IsBackground = true, Name = "paxi leases" }.UnsafeStart();
        }
        else if (time < _wakesAt)
        {
            _sooner.Set();
        }
    }

    private void Unschedule(HeldLease lease)
    {
        if (_due.TryGetValue(lease.DueAt, out var leases) && leases.Remove(lease) && leases.Count == 0)
        {
            _due.Remove(lease.DueAt);
        }
    }

    private void Run()
    {
        var (renew, lost) = (new List<HeldLease>(), new List<HeldLease>());
        while (true)
        {
            var next = TakeDue(renew, lost);
            Signal(lost);
            lost.Clear();
            if (next is not { } wakesAt)
            {
                return;
            }

            foreach (var some in renew.Where(static lease => lease.Key is null).Chunk(RenewLeases.MaxIds)
                .Concat(renew.Where(static lease => lease.Key is not null).Chunk(1)))
            {
                _ = RenewAsync(some);
            }

            renew.Clear();
            var wait = TimeSpan.FromTicks(Math.Clamp(wakesAt - store.Now, TimeSpan.TicksPerMillisecond, MaxWait));

            // The timer follows the client's clock, which may run faster than that of the wait, but it needs the thread
            // pool.
            using var timer = store.Time.CreateTimer(
                static sooner => ((ManualResetEventSlim)sooner!).Set(), _sooner, wait, Timeout.InfiniteTimeSpan);
            _sooner.Wait(wait);
        }
    }

    /// <returns>When the next lease is due; null if none is left.</returns>
    private long? TakeDue(List<HeldLease> renew, List<HeldLease> lost)
    {
        lock (_gate)
        {
            _sooner.Reset();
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

            _isRunning = _due.Count > 0;
            return _isRunning ? _wakesAt = _due.First().Key : null;
        }
    }

    private async Task RenewAsync(HeldLease[] leases)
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

        Settle(leases, sentAt, (reply is { Outcome: Outcome.Done } ? reply.Store : null) switch
        {
            RenewResult result => result.TimesToLive,
            ConditionalResult result => [key!.IsRenewed(result) ? leases[0].TimeToLive : TimeSpan.Zero],
            _ => null,
        });
    }

    private void Settle(HeldLease[] leases, long sentAt, IReadOnlyList<TimeSpan>? timesToLive)
    {
        var lost = new List<HeldLease>();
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
                    Confirm(lease, sentAt);
                }
            }
        }

        Signal(lost);
    }
}
