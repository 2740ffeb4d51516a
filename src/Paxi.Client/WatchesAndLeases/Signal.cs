using Paxi.Client.Sessions;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>Wakes one waiter. If it is set while there is no waiter, the next wait ends immediately.</summary>
internal sealed class Signal(TimeProvider time)
{
    private TaskCompletionSource _set = New();

    public void Set() => Volatile.Read(ref _set).TrySetResult();

    /// <summary>
    /// Waits until the signal is set, the timeout expires, or the wait is cancelled. It never throws, so check the
    /// state afterwards.
    /// </summary>
    /// <returns>Whether it was set.</returns>
    public async ValueTask<bool> WaitAsync(TimeSpan longest, CancellationToken cancellation)
    {
        var set = _set.Task;
        await set.WaitAsync(longest, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Reset(set);
    }

    /// <summary>Blocks the thread until the signal is set, for use inside a <see cref="BlockingCall"/>.</summary>
    public bool Wait(TimeSpan longest)
    {
        var set = _set.Task;
        BlockingCall.Wait(set, longest);
        return Reset(set);
    }

    private bool Reset(Task set)
    {
        if (!set.IsCompleted)
        {
            return false;
        }

        Interlocked.Exchange(ref _set, New());
        return true;
    }

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
