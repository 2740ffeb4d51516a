using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Backups;

/// <summary>
/// Repeats a write of a restore until it is done or the store refuses it. Setting the same value twice does no harm,
/// and neither does a second bump of the revision.
/// </summary>
internal static class RepeatedWrite
{
    public const int Attempts = 5;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    /// <summary>A protocol that lacks the command has executed no attempt, so its refusal is a known outcome.</summary>
    public static Task<Reply> SendAsync(Func<Task<Reply>> send, CancellationToken cancellation) => SendAsync(
        send,
        static reply => reply is { Outcome: Outcome.Done } or { Store: StoreRefusal { Fault: StoreFault.NoOrder } },
        cancellation);

    /// <returns>The conclusive reply; otherwise one with an unknown outcome, or else the last failure.</returns>
    public static async Task<Reply> SendAsync(
        Func<Task<Reply>> send, Func<Reply, bool> isConclusive, CancellationToken cancellation)
    {
        Reply? unknown = null;
        for (var (attempt, pause) = (1, FirstPause); ; attempt++, pause *= 2)
        {
            var reply = await send();
            if (isConclusive(reply))
            {
                return reply;
            }

            unknown = reply.Outcome == Outcome.Unknown ? reply : unknown;
            if (attempt == Attempts || reply.Store is StoreRefusal || cancellation.IsCancellationRequested)
            {
                return unknown ?? reply;
            }

            await Task.Delay(pause, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
