using System.Diagnostics;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Etcd;

/// <summary>
/// The highest revision that this node has returned. Its replica may be behind that, because the node answers a write
/// as soon as the leader has executed it. Thread-safe.
/// </summary>
internal sealed class ReturnedRevision(ReplicaPosition replica)
{
    /// <summary>A follower that keeps up learns of a decision a few milliseconds after the leader's reply.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(1);

    private long _value;

    public long Value => Volatile.Read(ref _value);

    public void Raise(long revision)
    {
        for (var known = Value; revision > known; known = Value)
        {
            Interlocked.CompareExchange(ref _value, revision, known);
        }
    }

    /// <summary>Resets the value so that reads stop waiting for it. Fails if a later one has been returned.</summary>
    public bool TryForget(long revision) => Interlocked.CompareExchange(ref _value, 0, revision) <= revision;

    /// <summary>Waits briefly for the replica to execute the current <see cref="Value"/>.</summary>
    /// <returns>That value, whether or not the replica has reached it.</returns>
    public async ValueTask<long> WaitForReplicaAsync()
    {
        var (revision, began) = (Value, Stopwatch.GetTimestamp());
        while (replica.Revision < revision && Stopwatch.GetElapsedTime(began) < MaxWait)
        {
            await Task.Delay(PollInterval);
        }

        return revision;
    }
}
