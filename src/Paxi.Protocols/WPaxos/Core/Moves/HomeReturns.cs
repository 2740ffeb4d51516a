using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// paxi status --id Z.N counts the keys that wait to return as away-from-home. Some return only after their next use.

/// <summary>
/// Hands objects back to their home zones, the zones that the configuration prefers as their owners, after an outage or
/// a transaction has brought them here. The home does not steal them, because only the owner knows whether that would
/// interrupt a transaction.
/// <para>
/// Only a request puts an object on the list, and each entry has a limited number of attempts. So replicas that
/// disagree about a home do not keep passing an unused object back and forth.
/// </para>
/// </summary>
/// <param name="isReserved">Whether a transaction is using an object.</param>
internal sealed class HomeReturns(
    RouterContext router, OwnerTable table, ObjectMoves moves, Func<ObjectKey, bool> isReserved)
{
    /// <summary>The objects of one home examined in a tick. Each costs it a phase 1 while it catches up.</summary>
    private const int ObjectsPerTick = 32;

    /// <summary>A handover can be lost, and a home that has just started ignores it until it has a quorum.</summary>
    private const int MaxAttempts = 8;

    /// <summary>There are no more entries than known objects.</summary>
    private readonly Dictionary<ObjectKey, LinkedListNode<Return>> _entries = [];

    /// <summary>Each home zone has its own queue, so that one that is down does not delay the others.</summary>
    private readonly Dictionary<ushort, LinkedList<Return>> _queues = [];

    public int Count => _entries.Count;

    /// <summary>While this is set, only the objects that get requests return.</summary>
    public bool IsPaused { get; set; }

    /// <summary>The least time that an object stays, which lets it serve the requests that brought it here.</summary>
    private TimeSpan MinStay => router.Options.ElectionTimeout + (4 * router.Neighbours.EstimatedRoundTrip);

    public ObjectKey[] ToArray() => [.. _entries.Keys.Where(key => table[key].IsOwned)];

    /// <summary>Call this for each request that is served here. A used object does not wait for its turn.</summary>
    public void OnUsed(ObjectKey key)
    {
        if (_entries.Count > 0 && _entries.TryGetValue(key, out var entry))
        {
            ReturnIfDue(entry);
        }
        else
        {
            Postpone(key);
        }
    }

    /// <summary>Schedules the return of an object whose home is another zone, or delays it.</summary>
    public void Postpone(ObjectKey key)
    {
        if (router.Options.Homes.ZoneOf(key.Span) is not { } zone || zone == router.Self.Zone
            || !router.VotersOf(key).HasVoterIn(zone))
        {
            return;
        }

        if (_entries.TryGetValue(key, out var entry))
        {
            entry.Value = new Return(key, router.Now + MinStay, Attempts: 0);
        }
        else if (_entries.Count < table.Objects + table.Active)
        {
            var queue = _queues.GetValueOrDefault(zone) ?? (_queues[zone] = new());
            _entries.Add(key, queue.AddLast(new Return(key, router.Now + MinStay, Attempts: 0)));
        }
    }

    public void OnTick()
    {
        if (IsPaused)
        {
            return;
        }

        foreach (var queue in _queues.Values)
        {
            for (var left = Math.Min(queue.Count, ObjectsPerTick); left > 0; left--)
            {
                var entry = queue.First!;
                queue.Remove(entry);
                queue.AddLast(entry);
                ReturnIfDue(entry);
            }
        }
    }

    private void ReturnIfDue(LinkedListNode<Return> entry)
    {
        var (key, due, attempts) = entry.Value;
        if (isReserved(key) || router.Contended.IsClaimed(key) || table.Find(key) is { IsPreparing: true })
        {
            return;
        }

        var ballot = table[key].Ballot;
        if (ballot.IsZero || ballot.Owner != router.Self || attempts == MaxAttempts)
        {
            _entries.Remove(key);
            entry.List!.Remove(entry);
        }
        else if (router.Now >= due && router.LiveHomeOf(key) is { } home && router.VotersOf(key).CanPrepare)
        {
            moves.HandOver(key, home);
            entry.Value = new Return(key, router.Now + ((attempts + 1) * MinStay), attempts + 1);
        }
    }

    /// <param name="Due">The earliest time of the next attempt.</param>
    private readonly record struct Return(ObjectKey Key, TimeSpan Due, int Attempts);
}
