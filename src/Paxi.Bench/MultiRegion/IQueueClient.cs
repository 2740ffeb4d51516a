namespace Paxi.Bench.MultiRegion;

/// <summary>
/// The operations of a job queue in one region. They may be concurrent. An operation that fails throws an exception
/// that <see cref="Failures.IsOne"/> recognizes.
/// </summary>
internal interface IQueueClient
{
    Task PutAsync(string key, string value, CancellationToken cancellation);

    /// <summary>
    /// If <paramref name="from"/> exists, one transaction deletes it, writes <paramref name="to"/>, and adds 1 to the
    /// counter, unless that is null.
    /// </summary>
    /// <returns>Whether <paramref name="from"/> existed.</returns>
    Task<bool> MoveAsync(string from, string to, string value, string? counter, CancellationToken cancellation);

    /// <summary>A linearizable read.</summary>
    Task<bool> ExistsAsync(string key, CancellationToken cancellation);

    /// <summary>A linearizable read. An absent counter is 0.</summary>
    Task<long> ReadCounterAsync(string counter, CancellationToken cancellation);
}
