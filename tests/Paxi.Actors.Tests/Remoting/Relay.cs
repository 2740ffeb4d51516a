using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Paxi.TestKit.Ports;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>
/// Stands between an actor system and all who connect to it, so that a test may break their connections or let nothing
/// more through. The system's <c>public-port</c> is that of the relay.
/// </summary>
internal sealed class Relay : IDisposable
{
    private readonly ConcurrentDictionary<Socket, Socket> _pairs = new();
    private readonly ConcurrentDictionary<Socket, byte> _halfOpen = new();
    private readonly Socket _listener = Open();
    private volatile TaskCompletionSource? _pause;

    public Relay()
    {
        _listener.Listen();
        _ = AcceptAsync();
    }

    /// <summary>Where others connect.</summary>
    public int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    /// <summary>Where the system listens; free when the relay was made.</summary>
    public int InnerPort { get; } = FreePorts.Take(1)[0];

    /// <summary>Chooses another inner port for each connection, as a load balancer does.</summary>
    public Func<int>? NextPort { get; init; }

    /// <summary>The delay after each 64 KiB or less, which limits the bandwidth.</summary>
    public TimeSpan Pace { get; init; }

    /// <summary>Ends the connections that there are.</summary>
    /// <param name="isReset">Whether the ends hear of a fault, not of an orderly end.</param>
    public void Break(bool isReset)
    {
        foreach (var (outside, inside) in _pairs)
        {
            if (_pairs.TryRemove(outside, out _))
            {
                outside.Close(isReset ? 0 : -1);
                inside.Close(isReset ? 0 : -1);
            }
        }
    }

    /// <summary>Ends the connections only for those who dialled. The system keeps its ends until a break.</summary>
    public void Forget()
    {
        foreach (var (outside, inside) in _pairs.ToArray())
        {
            _halfOpen.TryAdd(inside, 0);
            outside.Close();
        }
    }

    /// <summary>Reads nothing until <see cref="Resume"/>; connections stay, and new ones are taken.</summary>
    public void Pause() => _pause = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Resume()
    {
        var pause = _pause;
        _pause = null;
        pause?.SetResult();
    }

    public void Dispose()
    {
        _listener.Dispose();
        Break(isReset: true);
    }

    private static Socket Open()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            var inside = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            Socket? outside = null;
            try
            {
                outside = await _listener.AcceptAsync();
                outside.NoDelay = true;
                await inside.ConnectAsync(IPAddress.Loopback, NextPort?.Invoke() ?? InnerPort);
            }
            catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
            {
                inside.Dispose();
                outside?.Dispose();
                if (outside is null)
                {
                    return;
                }

                continue;
            }

            _pairs[outside] = inside;
            _ = CopyAsync(outside, inside);
            _ = CopyAsync(inside, outside);
        }
    }

    private async Task CopyAsync(Socket from, Socket to)
    {
        var buffer = new byte[1 << 16];
        try
        {
            while (true)
            {
                await (_pause?.Task ?? Task.CompletedTask);
                var read = await from.ReceiveAsync(buffer);
                if (read == 0)
                {
                    break;
                }

                await to.SendAsync(buffer.AsMemory(0, read));
                await Task.Delay(Pace);
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // Broken by the test, or by one of the ends.
        }

        if (!_halfOpen.ContainsKey(from) && !_halfOpen.ContainsKey(to))
        {
            from.Dispose();
            to.Dispose();
        }
    }
}
