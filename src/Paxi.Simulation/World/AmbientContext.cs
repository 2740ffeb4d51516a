namespace Paxi.TestKit.World;

/// <summary>
/// The world may run under the synchronization context of a test. Under any such context, .NET sends the continuation
/// of an await with <c>ConfigureAwait(false)</c> to the thread pool, so a step that completes tasks must clear it.
/// </summary>
internal static class AmbientContext
{
    public static void Run(SynchronizationContext? context, Action action)
    {
        var outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(context);
        try
        {
            action();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }
    }
}
