using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>
/// Finds the time to live of the keys of an export, in a store with a total order. Leases have no history, so it reads
/// them after the keys, when some may have ended. A lease gets no time to live if it has a key that the user may not
/// read.
/// </summary>
internal sealed class LeaseLookup(IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation)
{
    private const int ReadsAtOnce = 256;

    /// <summary>For a key that has ended with its lease. A holder that still runs has time to write it again.</summary>
    private static readonly TimeSpan s_endedTimeToLive = TimeSpan.FromMinutes(2);

    /// <summary>The result of <see cref="ReadTimeToLiveAsync"/> for each lease that was read.</summary>
    private readonly Dictionary<long, TimeSpan?> _timesToLive = new() { [0] = TimeSpan.Zero };

    /// <returns>The lease of each entry.</returns>
    /// <exception cref="PaxiException">A lease or a key was not read.</exception>
    public async Task<List<SavedLease>> FindAsync(IReadOnlyList<RangeSnapshotEntry> entries)
    {
        long[] unread = [.. entries.Select(static entry => entry.Lease).Distinct().Where(IsUnread)];
        foreach (var some in unread.Chunk(ReadsAtOnce))
        {
            foreach (var (id, timeToLive) in some.Zip(await Task.WhenAll(some.Select(ReadTimeToLiveAsync))))
            {
                _timesToLive.Add(id, timeToLive);
            }
        }

        List<SavedLease> leases =
            [.. entries.Select(entry => new SavedLease(entry.Lease, _timesToLive[entry.Lease] ?? s_endedTimeToLive))];
        var ended = Enumerable.Range(0, entries.Count).Where(index => MayOutliveItsLease(entries[index]));
        foreach (var some in ended.Chunk(ReadsAtOnce))
        {
            var successors = await Task.WhenAll(some.Select(index => FindSuccessorAsync(entries[index].Key)));
            foreach (var (index, successor) in some.Zip(successors))
            {
                leases[index] = successor ?? leases[index];
            }
        }

        return leases;
    }

    private bool IsUnread(long id) => !_timesToLive.ContainsKey(id);

    /// <summary>A lock's key is exempt, because a later holder does not prolong the hold of the saved one.</summary>
    private bool MayOutliveItsLease(RangeSnapshotEntry entry) =>
        _timesToLive[entry.Lease] is null && !LockWrites.IsLockKey(entry.Key, entry.Lease);

    /// <summary>A write may have detached a key before its lease ended. The key then keeps its later TTL.</summary>
    /// <returns>Null if the key has ended too.</returns>
    private async Task<SavedLease?> FindSuccessorAsync(string key)
    {
        var reply = await SendAsync(new Scan(KeyRange.Of(key)) { KeysOnly = true });
        if (reply is not { Outcome: Outcome.Done, Store: ScanResult found })
        {
            throw StoreClient.Fault(reply);
        }

        if (found.Entries is not [var current])
        {
            return null;
        }

        if (current.Lease == 0)
        {
            return default(SavedLease);
        }

        // The ID is new. With the current one, its holder would renew a value that it has not written. With the ended
        // one, the other keys of that lease would live as long as this key.
        return await ReadTimeToLiveAsync(current.Lease) is { } timeToLive
            ? new SavedLease(LeaseManager.NewId(), timeToLive)
            : null;
    }

    /// <returns>Null if the lease has ended, and zero if the user may not read it.</returns>
    private async Task<TimeSpan?> ReadTimeToLiveAsync(long id) => await SendAsync(new GetLease(id)) switch
    {
        { Outcome: Outcome.Done, Store: LeaseResult lease } => lease.TimeToLive,
        { Store: StoreRefusal { Fault: StoreFault.NoSuchLease } } => null,
        { Store: StoreRefusal { Fault: StoreFault.Denied } } => TimeSpan.Zero,
        var reply => throw StoreClient.Fault(reply),
    };

    private Task<Reply> SendAsync(StoreCommand read) =>
        client.SendAsync(read with { Mode = ReadMode.Log, Timeout = timeout }, cancellation);
}
