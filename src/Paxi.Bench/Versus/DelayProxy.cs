using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Paxi.Bench.Loads;

namespace Paxi.Bench.Versus;

/// <summary>
/// A TCP proxy on loopback that delays the bytes of both directions. It has threads of its own and blocking sockets,
/// so the delays depend neither on the thread pool nor on the coarse timers of .NET. The caller must send first.
/// </summary>
internal sealed class DelayProxy : IDisposable
{
    private const int ChunkBytes = 32 << 10;
    private const int MaxChunks = 256;

    private readonly Socket _listener = NewSocket();
    private readonly IPEndPoint _target;
    private readonly Func<int, TimeSpan?> _delayOf;
    private readonly Action<int>? _throttle;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationToken _stopped;

    /// <param name="port">Where the proxy listens.</param>
    /// <param name="target">The port to which it forwards.</param>
    /// <param name="delayOf">The one-way delay of a connection by its source port; null closes the connection.</param>
    /// <param name="throttle">Gets the size of each chunk before it is sent, and may block.</param>
    /// <exception cref="SocketException">The port is in use.</exception>
    public DelayProxy(int port, int target, Func<int, TimeSpan?> delayOf, Action<int>? throttle = null)
    {
        _throttle = throttle;
        (_target, _delayOf, _stopped) = (new IPEndPoint(IPAddress.Loopback, target), delayOf, _stop.Token);
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, port));
        _listener.Listen();
        Start(Accept);
    }

    /// <summary>Closes the port and all connections.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
        _stop.Dispose();
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static Thread Start(Action work)
    {
        var thread = new Thread(() => UntilClosed(work)) { IsBackground = true, Name = "delay proxy" };
        thread.Start();
        return thread;
    }

    private static void UntilClosed(Action work)
    {
        try
        {
            work();
        }
        catch (Exception end) when (end is SocketException or ObjectDisposedException)
        {
            // One end has gone or is not there yet. The other end sees its connection close, as without a proxy.
        }
    }

    private void Send(Socket to, ReadOnlySpan<byte> bytes)
    {
        _throttle?.Invoke(bytes.Length);
        while (!bytes.IsEmpty)
        {
            bytes = bytes[to.Send(bytes)..];
        }
    }

    private void Copy(Socket from, Socket to)
    {
        var buffer = new byte[ChunkBytes];
        while (from.Receive(buffer) is > 0 and var length)
        {
            Send(to, buffer.AsSpan(0, length));
        }
    }

    /// <summary>
    /// Reads while earlier chunks wait, so that the delay does not limit the rate. One thread both reads and sends,
    /// because waking a second one for each chunk would take processor time from the members.
    /// </summary>
    private void CopyLater(Socket from, Socket to, TimeSpan delay)
    {
        var ticks = (long)Math.Ceiling(delay.TotalSeconds * Stopwatch.Frequency);
        var waiting = new Queue<(long Due, byte[] Bytes)>();
        var buffer = new byte[ChunkBytes];
        UntilClosed(() =>
        {
            while (from.Receive(buffer) is > 0 and var length)
            {
                waiting.Enqueue((Stopwatch.GetTimestamp() + ticks, buffer[..length]));
                while (waiting.TryPeek(out var next))
                {
                    if (waiting.Count == MaxChunks || next.Due <= Stopwatch.GetTimestamp())
                    {
                        SendNext();
                    }
                    else if (PreciseWait.UntilReadable(from, next.Due))
                    {
                        break;
                    }
                }
            }
        });
        while (waiting.Count > 0)
        {
            SendNext();
        }

        void SendNext()
        {
            var (due, bytes) = waiting.Dequeue();
            PreciseWait.Until(due, CancellationToken.None);
            Send(to, bytes);
        }
    }

    private void Accept()
    {
        while (true)
        {
            var caller = _listener.Accept();
            Start(() => Serve(caller));
        }
    }

    /// <summary>The connection closes when either end has closed and its last bytes are delivered.</summary>
    private void Serve(Socket accepted)
    {
        using var caller = accepted;
        using var server = NewSocket();
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(_stopped);
        using var closeCaller = closed.Token.Register(() => UntilClosed(() => caller.Shutdown(SocketShutdown.Both)));
        server.Connect(_target);
        using var closeServer = closed.Token.Register(() => UntilClosed(() => server.Shutdown(SocketShutdown.Both)));
        (caller.NoDelay, server.NoDelay) = (true, true);

        // Finding the delay is expensive, and a replica often connects only to see whether a port is open.
        if (caller.Receive(new byte[1], SocketFlags.Peek) == 0
            || _delayOf(((IPEndPoint)caller.RemoteEndPoint!).Port) is not { } delay)
        {
            return;
        }

        var back = Start(() => Forward(server, caller));
        Forward(caller, server);
        back.Join();

        void Forward(Socket from, Socket to)
        {
            UntilClosed(delay > TimeSpan.Zero ? () => CopyLater(from, to, delay) : () => Copy(from, to));
            closed.Cancel();
        }
    }
}
