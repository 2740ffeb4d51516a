using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>Wakes one waiter. If it is set while there is no waiter, the next wait ends immediately.</summary>
internal sealed class Signal(ClientRuntime runtime)
{
    private TaskCompletionSource _set = runtime.NewSource();

    public void Set() => Volatile.Read(ref _set).TrySetResult();

    public CancellationTokenRegistration SetOn(CancellationToken cancellation) =>
        cancellation.UnsafeRegister(static signal => ((Signal)signal!).Set(), this);

    /// <summary>
    /// Waits until the signal is set, the timeout expires, or the wait is cancelled. It never throws, so check the
    /// state afterwards. Inside a <see cref="BlockingCall"/>, it blocks the thread and ignores the token.
    /// </summary>
    /// <returns>Whether it was set.</returns>
    public async ValueTask<bool> WaitAsync(TimeSpan longest, CancellationToken cancellation)
    {
        var set = _set.Task;
        if (BlockingCall.IsActive)
        {
            BlockingCall.Wait(set, longest);
        }
        else
        {
            await runtime.WaitAsync(set, longest, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!set.IsCompleted)
        {
            return false;
        }

        Interlocked.Exchange(ref _set, runtime.NewSource());
        return true;
    }
}
