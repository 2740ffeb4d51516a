using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Executes the lease commands. Time advances only by ticks, which are commands in the log, so that all replicas expire
/// a lease at the same point. The countdown of a lease starts at a tick after its grant or renewal, because that tick
/// may account for time that passed earlier.
/// </summary>
internal sealed class LeaseExecutor(MvccStore store, WorkBudget budget)
{
    private readonly LeaseTable _leases = store.Leases;

    /// <summary>The answers of <see cref="IsInScope"/> in this command, so that it visits each lease once.</summary>
    private readonly Dictionary<int, bool> _inScope = [];
    private RangeSet? _scope;

    /// <summary>Whether the last tick left work undone. It is not part of the replicated state.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>Starts a command with its <see cref="StoreCommand.LeaseScope"/>.</summary>
    public void Begin(RangeSet? scope)
    {
        _scope = scope;
        _inScope.Clear();
    }

    /// <summary>Checks that a key can be attached to the lease.</summary>
    /// <exception cref="InvalidCommandException">The lease has expired, is denied, or has too many keys.</exception>
    public void CheckRoom(long id, bool hasItAlready)
    {
        var number = RequireLease(id);
        if (_leases.IsDue(_leases[number]))
        {
            throw NoSuchLease(id);
        }

        if (!hasItAlready && _leases.KeyCount(number) >= StoreLimits.LeaseKeys)
        {
            throw store.Refusal(
                StoreFault.TooLarge, $"a lease has at most {StoreLimits.LeaseKeys} keys; lease {id:x} has them");
        }
    }

    public void Grant(GrantLease grant, long maxBytes)
    {
        if (grant.Id != 0 && _leases.Find(grant.Id) >= 0)
        {
            throw store.Refusal(StoreFault.LeaseExists, $"there is a lease {grant.Id:x} already");
        }

        if (StoreLimits.LeaseBytes > maxBytes - store.Bytes)
        {
            throw store.Refusal(StoreFault.Full, $"{KeyValueLimits.Content(maxBytes)}");
        }

        var timeToLive = Math.Max(grant.TimeToLive.Ticks, StoreLimits.MinTimeToLive.Ticks);
        var lease = new Lease(grant.Id == 0 ? _leases.NextId() : grant.Id, timeToLive, 0);
        _leases.Add(lease);
        WriteLease(lease, []);
    }

    public void Renew(RenewLeases renew)
    {
        foreach (var id in renew.Ids)
        {
            var number = _leases.Find(id);
            var isAlive = number >= 0 && !_leases.IsDue(_leases[number]) && IsInScope(number);
            budget.WriteNumber(isAlive ? _leases[number].TimeToLive : 0);
            if (isAlive)
            {
                _leases.SetDeadline(number, 0);
            }
        }
    }

    public void Revoke(RevokeLease revoke) => RemoveWithKeys(RequireLease(revoke.Id));

    public void Get(GetLease get)
    {
        var number = RequireLease(get.Id);
        WriteLease(_leases[number], get.WantsKeys ? SortedKeys(number) : []);
    }

    public void List(ListLeases list)
    {
        var walk = _leases.From(list.From);
        var count = walk.Count;
        budget.WriteNumber(Math.Min(count, StoreLimits.ListedLeases));
        for (var listed = 0; listed < StoreLimits.ListedLeases && walk.TryNext(false, out var number); listed++)
        {
            budget.WriteNumber(_leases[number].Id);
        }

        budget.Result.Bool(count > StoreLimits.ListedLeases);
    }

    public void Tick(Tick tick)
    {
        var isNextTick = tick.After == _leases.LastTick;
        if (isNextTick)
        {
            _leases.LastTick++;
            _leases.Clock += Math.Min(tick.Elapsed.Ticks, StoreLimits.MaxTickCredit.Ticks);
            RemoveExpired();
            var start = _leases.Clock + Math.Min(tick.Allowance.Ticks, StoreLimits.MaxTickCredit.Ticks);
            for (var started = 0;
                started < StoreLimits.StartsPerTick && _leases.FirstWaiting is >= 0 and var number;
                started++)
            {
                _leases.SetDeadline(number, start + _leases[number].TimeToLive);
            }
        }

        var hasWork = _leases.FirstWaiting >= 0 || _leases.FirstDue >= 0;
        IsBehind = isNextTick ? hasWork : IsBehind;
        budget.WriteNumber(_leases.LastTick);
        budget.WriteNumber(_leases.Count);
        budget.Result.Bool(hasWork);
        budget.Result.Bool(isNextTick);
    }

    /// <summary>
    /// Makes all leases due, so that none can be renewed. As many are removed now as one tick would remove, and the
    /// next ticks remove the rest.
    /// </summary>
    public void ExpireAll()
    {
        // A deadline of 0 would mean that the countdown of the lease has not started.
        _leases.Clock = Math.Max(_leases.Clock, 1);
        for (var walk = _leases.From(long.MinValue); walk.TryNext(false, out var number);)
        {
            _leases.SetDeadline(number, _leases.Clock);
        }

        RemoveExpired();
    }

    private void RemoveExpired()
    {
        var (keys, bytes) = (store.Keys.Count, store.Keys.Bytes);
        for (var ended = 0; ended < StoreLimits.EndsPerTick && _leases.FirstDue is >= 0 and var number; ended++)
        {
            RemoveWithKeys(number);
            if (keys - store.Keys.Count >= StoreLimits.KeysPerTick
                || bytes - store.Keys.Bytes >= StoreLimits.BytesPerTick)
            {
                return;
            }
        }
    }

    private void RemoveWithKeys(int number)
    {
        store.Delete(SortedKeys(number));
        _leases.Remove(number);
        store.Commit();
    }

    private int[] SortedKeys(int number)
    {
        var keys = _leases.KeysOf(number);
        store.Keys.Sort(keys);
        return keys;
    }

    private void WriteLease(in Lease lease, int[] keys)
    {
        budget.WriteNumber(lease.Id);
        budget.WriteNumber(lease.TimeToLive);
        budget.WriteNumber(
            lease.Deadline == 0 ? lease.TimeToLive : Math.Clamp(lease.Deadline - _leases.Clock, 0, lease.TimeToLive));
        budget.WriteNumber(keys.Length);
        foreach (var key in keys)
        {
            budget.Result.Bytes(store.Keys.KeyOf(key));
            if (budget.Result.Length > StoreLimits.PageBytes)
            {
                throw budget.TooLong();
            }
        }
    }

    private int RequireLease(long id) => _leases.Find(id) switch
    {
        < 0 => throw NoSuchLease(id),
        var number when IsInScope(number) => number,
        _ => throw store.Refusal(
            StoreFault.Denied, $"denied: lease {id:x} has a key outside the user's permissions; use another lease"),
    };

    private bool IsInScope(int number)
    {
        var isInScope = true;
        if (_scope is not null && !_inScope.TryGetValue(number, out isInScope))
        {
            _inScope[number] = isInScope = _leases.AllKeys(number, key => _scope.Contains(store.Keys.KeyOf(key)));
        }

        return isInScope;
    }

    private InvalidCommandException NoSuchLease(long id) =>
        store.Refusal(StoreFault.NoSuchLease, $"lease {id:x} has ended, or never was");
}
