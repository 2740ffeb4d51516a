namespace Paxi.Persistence;

/// <summary>
/// Runs the operations of each persistence ID one after another, because concurrent commands of a client may take
/// effect in any order. The call timeout of the plugin limits how long an operation is queued.
/// </summary>
internal sealed class OperationOrder
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Task> _latest = [];

    /// <summary>Completes when all operations started so far have ended, whatever their outcome.</summary>
    public Task WhenDone(string persistenceId)
    {
        lock (_gate)
        {
            return _latest.GetValueOrDefault(persistenceId, Task.CompletedTask);
        }
    }

    public async Task RunAsync(string persistenceId, Func<Task> operation)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task previous;
        lock (_gate)
        {
            previous = WhenDone(persistenceId);
            _latest[persistenceId] = done.Task;
        }

        try
        {
            await previous.ConfigureAwait(false);
            await operation().ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                if (_latest[persistenceId] == done.Task)
                {
                    _latest.Remove(persistenceId);
                }
            }

            done.SetResult();
        }
    }
}
