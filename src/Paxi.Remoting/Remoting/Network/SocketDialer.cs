using System.Net;
using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>Opens outbound TCP connections, with overlapping attempts and over both address families.</summary>
internal sealed class SocketDialer(SocketSettings settings)
{
    /// <summary>
    /// If a connection attempt has not succeeded after this long, another is started in parallel. TCP itself would back
    /// off for 1 s, 2 s and 4 s.
    /// </summary>
    public static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The head start of the preferred address family, if a name has addresses of both (RFC 8305, section 5).
    /// </summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <summary>Connects to what a name resolves to, and resolves it again after each silent interval.</summary>
    public async Task<Socket> DialAsync(
        Func<Task<(IPEndPoint Preferred, IPEndPoint? Other)>> resolve, TimeSpan interval,
        CancellationToken cancellation)
    {
        while (true)
        {
            var (endpoint, other) = await resolve().WaitAsync(cancellation).ConfigureAwait(false);
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            attempt.CancelAfter(interval);
            try
            {
                return await ConnectAsync(endpoint, other, attempt.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // Only this attempt has timed out.
            }
        }
    }

    /// <summary>
    /// Connects to either address family, because a port is often published for only one. If both fail, the first one's
    /// error is thrown.
    /// </summary>
    /// <param name="other">Tried when <paramref name="endpoint"/> fails or is slow.</param>
    /// <param name="cancellation">Ends the attempt.</param>
    public async Task<Socket> ConnectAsync(
        IPEndPoint endpoint, IPEndPoint? other, CancellationToken cancellation = default)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var first = ConnectWithRetriesAsync(endpoint, timeout.Token);
        if (other is not null)
        {
            await Task.WhenAny(first, Task.Delay(HeadStart, timeout.Token)).ConfigureAwait(false);
        }

        if (other is null || first.IsCompletedSuccessfully)
        {
            return await first.ConfigureAwait(false);
        }

        var second = ConnectWithRetriesAsync(other, timeout.Token);
        await Task.WhenAny(first, second).ConfigureAwait(false);
        if (!first.IsCompletedSuccessfully && !second.IsCompletedSuccessfully)
        {
            // A peer that refuses may be back soon, so a firewall that drops the other family's packets must not delay
            // the next attempt for long.
            Task rest = first.IsCompleted ? Task.WhenAny(second, Task.Delay(RetryInterval, timeout.Token)) : first;
            await rest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var (winner, loser) = second.IsCompletedSuccessfully && !first.IsCompletedSuccessfully
            ? (second, first)
            : (first, second);
        await timeout.CancelAsync().ConfigureAwait(false);
        Discard(loser);
        return await winner.ConfigureAwait(false);
    }

    private static void Discard(Task<Socket> late) =>
        _ = late.ContinueWith(
            static task => (task.Exception is null && !task.IsCanceled ? task.Result : null)?.Dispose(),
            TaskScheduler.Default);

    /// <summary>Starts overlapping attempts. The first one that succeeds or fails cancels the others.</summary>
    private async Task<Socket> ConnectWithRetriesAsync(IPEndPoint endpoint, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var tries = new List<Task<Socket>>();
        try
        {
            while (true)
            {
                tries.Add(TryAsync(endpoint, timeout.Token));
                var first = Task.WhenAny(tries);
                if (await Task.WhenAny(first, Task.Delay(RetryInterval, timeout.Token)).ConfigureAwait(false) == first)
                {
                    var done = await first.ConfigureAwait(false);
                    tries.Remove(done);
                    return await done.ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await timeout.CancelAsync().ConfigureAwait(false);
            tries.ForEach(Discard);
        }
    }

    private async Task<Socket> TryAsync(IPEndPoint endpoint, CancellationToken timeout)
    {
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            settings.Apply(socket);
            await socket.ConnectAsync(endpoint, timeout).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
