using System.Diagnostics;

namespace Paxi.Actors.Security;

/// <summary>Keeps an open replica (one without users) out of a cluster with access control. Thread-safe.</summary>
/// <remarks>
/// In its handshakes, a replica with users says for how long it has had them. A replica without users may work with it
/// only if it already worked with another open replica before that. This is the case during the rolling restart that
/// enables access control, and not for a replica that joins or restarts later. All times are local
/// <see cref="Stopwatch"/> timestamps.
/// </remarks>
internal sealed class ClusterProtection(bool hasUsers)
{
    private const long Never = long.MaxValue;

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly TaskCompletionSource<string> _excluded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _openSince = Never;

    /// <summary>For how long this replica has had users, in milliseconds; 0 if it has none.</summary>
    public ulong AgeMilliseconds => hasUsers ? 1 + (ulong)Stopwatch.GetElapsedTime(_startedAt).TotalMilliseconds : 0;

    /// <summary>Completes with the reason when the host must stop the replica.</summary>
    public Task<string> Excluded => _excluded.Task;

    /// <summary>Converts the <see cref="AgeMilliseconds"/> that a peer has just sent.</summary>
    public static long? StartOf(ulong ageMilliseconds) => ageMilliseconds == 0 ? null
        : Stopwatch.GetTimestamp() - (long)(ageMilliseconds / 1000.0 * Stopwatch.Frequency);

    /// <summary>Returns whether this replica may exchange messages with another one of its cluster.</summary>
    /// <param name="protectedSince">Null if the peer has no users.</param>
    public bool Meet(string peer, long? protectedSince)
    {
        if (protectedSince is null)
        {
            Interlocked.CompareExchange(ref _openSince, Stopwatch.GetTimestamp(), Never);
        }
        else if (!hasUsers && protectedSince < Volatile.Read(ref _openSince))
        {
            Exclude(peer);
        }

        return !Excluded.IsCompleted;
    }

    /// <param name="peer">The host and port of a replica that has users.</param>
    public void Exclude(string peer) => _excluded.TrySetResult(
        $"the replica at {peer} has access control, but this one has no users and would give every caller full "
        + "access; start it with the cluster's section paxi.access");
}
