using System.Runtime.CompilerServices;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>
/// Chooses between the two implementations of locks. A client uses a queue of leased keys (<see cref="HeldLock"/>),
/// which needs a total order. Once the cluster has refused that with <see cref="StoreFault.NoOrder"/>, the client
/// stores each lock in a single key (<see cref="KeyLockClient"/>).
/// </summary>
internal static class ClientLocks
{
    public static Task<IHeldLock> AcquireAsync(
        StoreClient store, string name, LockOptions? options, CancellationToken cancellation) => ChooseAsync<IHeldLock>(
        store,
        () => HeldLock.AcquireAsync(store, name, options, cancellation),
        async keys => await keys.AcquireAsync(Checked(name), options ?? new(), cancellation).ConfigureAwait(false));

    public static Task<IHeldLock?> TryAcquireAsync(
        StoreClient store, string name, LockOptions? options, CancellationToken cancellation) =>
        ChooseAsync<IHeldLock?>(
        store,
        () => HeldLock.TryAcquireAsync(store, name, options, cancellation),
        async keys => await keys.TryAcquireAsync(Checked(name), options ?? new(), cancellation).ConfigureAwait(false));

    public static async Task<ILeadership> ElectAsync(
        StoreClient store, string name, string value, LockOptions? options, CancellationToken cancellation) =>
        (ILeadership)await AcquireAsync(store, name, (options ?? new()) with { Value = value }, cancellation)
            .ConfigureAwait(false);

    public static Task<StoreEntry?> LeaderAsync(StoreClient store, string name, CancellationToken cancellation) =>
        ChooseAsync(
            store,
            () => new LockKeys(store, name).LeaderAsync(cancellation),
            keys => keys.LeaderAsync(name, cancellation));

    public static async IAsyncEnumerable<StoreEntry?> ObserveAsync(
        StoreClient store, string name, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var leaders = await ChooseAsync(
            store,
            () => StartAsync(new LockKeys(store, name).ObserveAsync(cancellation)),
            keys => StartAsync(keys.ObserveAsync(name, cancellation))).ConfigureAwait(false);
        await using (leaders.ConfigureAwait(false))
        {
            do
            {
                yield return leaders.Current;
            }
            while (await leaders.MoveNextAsync().ConfigureAwait(false));
        }
    }

    /// <summary>Waits for the first state. Both sequences end only by an exception.</summary>
    private static async Task<IAsyncEnumerator<StoreEntry?>> StartAsync(IAsyncEnumerable<StoreEntry?> sequence)
    {
        var leaders = sequence.GetAsyncEnumerator();
        await leaders.MoveNextAsync().ConfigureAwait(false);
        return leaders;
    }

    private static async Task<T> ChooseAsync<T>(
        StoreClient store, Func<Task<T>> withQueue, Func<KeyLockClient, Task<T>> withSingleKey)
    {
        var keys = KeyLockClient.Of(store);
        if (keys.IsNeeded != true)
        {
            try
            {
                return await withQueue().ConfigureAwait(false);
            }
            catch (StoreRefusedException refusal) when (refusal.Fault == StoreFault.NoOrder)
            {
                keys.IsNeeded = true;
            }
        }

        return await withSingleKey(keys).ConfigureAwait(false);
    }

    private static string Checked(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return name;
    }
}
