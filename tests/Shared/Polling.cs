using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Paxi.Tests;

/// <summary>Waits in real time for a condition that no event announces.</summary>
/// <param name="Timeout">Should suffice on a heavily loaded machine. Only a failing test waits for all of it.</param>
internal sealed record Polling(TimeSpan Timeout, int IntervalMilliseconds = 50)
{
    /// <summary>For conditions that are cheap to evaluate.</summary>
    public static Polling Default { get; } = new(TimeSpan.FromSeconds(60), IntervalMilliseconds: 5);

    /// <summary>Selects the exceptions which only mean that the condition does not hold yet.</summary>
    public Func<Exception, bool> Ignores { get; init; } = static _ => false;

    /// <summary>Ends the wait with a failure before the timeout, for example because a process has exited.</summary>
    public Func<bool> GivesUp { get; init; } = static () => false;

    /// <summary>Adds diagnostics to the message of a failure.</summary>
    public Func<string, Task<string>> Report { get; init; } = Task.FromResult;

    /// <summary>
    /// Whether an HTTP request failed on its way. A replica opens and closes its port once before it serves, and
    /// <see cref="HttpClient"/> does not wrap the exception of a connection that this resets.
    /// </summary>
    public static bool IsRequestFailure(Exception fault) => fault is HttpRequestException or SocketException;

    /// <summary>Whether an HTTP request failed or timed out.</summary>
    public static bool IsNoAnswer(Exception fault) => IsRequestFailure(fault) || fault is OperationCanceledException;

    public Task UntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        UntilAsync(() => Task.FromResult(holds()), what);

    /// <exception cref="TimeoutException">The condition did not come true.</exception>
    public async Task UntilAsync(Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "")
    {
        for (var (clock, last) = (Stopwatch.StartNew(), ""); ; await Task.Delay(IntervalMilliseconds))
        {
            try
            {
                if (await holds())
                {
                    return;
                }
            }
            catch (Exception fault) when (Ignores(fault))
            {
                last = $" ({fault.Message})";
            }

            if (clock.Elapsed >= Timeout || GivesUp())
            {
                throw new TimeoutException(
                    await Report($"Gave up after {clock.Elapsed.TotalSeconds:0} s waiting until: {what}{last}"));
            }
        }
    }

    /// <summary>Repeats a query, and returns the first answer for which the condition holds.</summary>
    public async Task<T> FirstAsync<T>(
        Func<Task<T>> ask, Func<T, bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "")
    {
        T answer = default!;
        await UntilAsync(async () => holds(answer = await ask()), what);
        return answer;
    }
}
