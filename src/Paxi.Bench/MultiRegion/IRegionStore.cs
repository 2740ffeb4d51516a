using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;

namespace Paxi.Bench.MultiRegion;

/// <summary>A running cluster of one of the compared systems.</summary>
internal interface IRegionStore : IAsyncDisposable
{
    /// <summary>Completes when a member's process exits.</summary>
    Task<BenchException> Death { get; }

    /// <summary>Moves the leader to that region, where the system has a command for it.</summary>
    Task MoveLeaderAsync(int zone, CancellationToken cancellation);

    /// <summary>The region of the leader, from 1; null for a system without one.</summary>
    Task<int?> FindLeaderAsync(CancellationToken cancellation);

    /// <summary>The counters of all members; null if the system has none, or if a member does not answer.</summary>
    Task<IReadOnlyList<ReplicaCount>?> CountAsync(CancellationToken cancellation);

    /// <summary>Connects a client that uses only its region's members. The store disposes it.</summary>
    Task<IRegionClient> ConnectAsync(int zone, CancellationToken cancellation);

    /// <summary>A caller for transactions on shared keys, which likewise uses only its region's members.</summary>
    IContender ContenderIn(int zone);

    /// <summary>A caller for the job queue, which likewise uses only its region's members.</summary>
    IQueueClient QueueIn(int zone);
}

/// <summary>
/// One caller, whose operations may be concurrent. An operation that fails throws an exception that
/// <see cref="Failures.IsOne"/> recognizes.
/// </summary>
internal interface IRegionClient
{
    Task WriteAsync(string key, byte[] value, CancellationToken cancellation);

    /// <summary>Writes the value to all keys in one transaction.</summary>
    Task WriteAllAsync(string[] keys, byte[] value, CancellationToken cancellation);

    /// <summary>A linearizable read.</summary>
    /// <returns>Whether the key has a value.</returns>
    Task<bool> ReadAsync(string key, CancellationToken cancellation);

    /// <returns>The function that releases the lock.</returns>
    /// <exception cref="NotSupportedException">The system has no locks.</exception>
    Task<Func<Task>> LockAsync(string name, CancellationToken cancellation);
}
