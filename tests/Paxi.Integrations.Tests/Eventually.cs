using System.Runtime.CompilerServices;
using Paxi.Tests;

namespace Paxi.Integrations.Tests;

internal static class Eventually
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    public static Task TrueAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        TrueAsync(() => Task.FromResult(condition()), what);

    public static Task TrueAsync(
        Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        new Polling(WaitTimeout, IntervalMilliseconds: 20).UntilAsync(condition, what);
}
