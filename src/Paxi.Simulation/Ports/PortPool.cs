using System.Net;
using System.Net.Sockets;

namespace Paxi.TestKit.Ports;

/// <summary>
/// Hands out TCP ports from blocks that no other pool on this machine uses. A port is unbound until its server starts,
/// and while that server restarts, so a check that it is free cannot keep other processes away. A pool therefore locks
/// each block by binding the UDP port with the block's first number, which the system releases when the process ends.
/// </summary>
/// <param name="start">Selects the first block to try.</param>
internal sealed class PortPool(long start) : IDisposable
{
    /// <summary>The blocks lie below the ephemeral ports, which the system may assign at any time.</summary>
    private const int FirstPort = 12_000, BlockSize = 100, Blocks = 200;

    /// <summary>A pool with this many blocks reuses its oldest ports, and leaves the rest to other pools.</summary>
    private const int MaxBlocks = 50;

    private readonly Lock _lock = new();
    private readonly List<Socket> _blockLocks = [];
    private readonly List<int> _ports = [];
    private long _nextBlock = start;
    private int _next;

    /// <exception cref="SocketException">There are not enough free ports.</exception>
    public int[] Take(int count)
    {
        lock (_lock)
        {
            var found = new List<int>(count);
            for (var tries = 0; found.Count < count; tries++)
            {
                if (_next == _ports.Count && !TryAddBlock())
                {
                    _next = 0;
                }

                if (_ports.Count == 0 || tries == MaxBlocks * BlockSize)
                {
                    throw new SocketException((int)SocketError.AddressAlreadyInUse);
                }

                var port = _ports[_next++];
                if (!found.Contains(port) && IsFree(port))
                {
                    found.Add(port);
                }
            }

            return [.. found];
        }
    }

    public void Dispose() => _blockLocks.ForEach(static socket => socket.Dispose());

    private static bool IsFree(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        return Succeeds(listener.Start);
    }

    private static bool Succeeds(Action bind)
    {
        try
        {
            bind();
            return true;
        }
        catch (SocketException taken)
            when (taken.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
        {
            return false;
        }
    }

    private bool TryAddBlock()
    {
        for (var tries = 0; tries < Blocks && _blockLocks.Count < MaxBlocks; tries++)
        {
            var first = FirstPort + ((int)(_nextBlock++ % Blocks) * BlockSize);
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            if (Succeeds(() => socket.Bind(new IPEndPoint(IPAddress.Loopback, first))))
            {
                _blockLocks.Add(socket);
                _ports.AddRange(Enumerable.Range(first, BlockSize));
                return true;
            }

            socket.Dispose();
        }

        return false;
    }
}
