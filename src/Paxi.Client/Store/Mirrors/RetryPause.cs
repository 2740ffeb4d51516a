namespace Paxi.Actors.Store;

/// <summary>The backoff of a mirror. It is longer than that of one command, because a range is read again.</summary>
internal static class RetryPause
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Max = TimeSpan.FromSeconds(10);

    /// <param name="failures">How many attempts have failed in a row before the last one.</param>
    public static TimeSpan After(int failures) => failures < 7 ? First * (1 << failures) : Max;
}
