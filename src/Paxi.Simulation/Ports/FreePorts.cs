using System.Net;
using System.Net.Sockets;

namespace Paxi.TestKit;

/// <summary>Finds unused TCP ports on the loopback interface.</summary>
public static class FreePorts
{
    /// <summary>
    /// The range lies below the ephemeral ports, which the operating system could assign before the caller uses them.
    /// </summary>
    private const int First = 12_000, Count = 20_000;

    /// <summary>A process tries ports in sequence, starting far from processes with nearby IDs.</summary>
    private static long s_next = Environment.ProcessId * 7_639L;

    /// <summary>
    /// Returns distinct free ports. Another process may take one before it is used, in which case binding it fails.
    /// </summary>
    /// <exception cref="SocketException">There are not enough free ports.</exception>
    public static int[] Take(int count)
    {
        var ports = new int[count];
        for (int found = 0, tries = 0; found < count; tries++)
        {
            ports[found] = tries < Count
                ? First + (int)(Interlocked.Increment(ref s_next) % Count)
                : throw new SocketException((int)SocketError.AddressAlreadyInUse);
            found += IsFree(ports[found]) ? 1 : 0;
        }

        return ports;
    }

    private static bool IsFree(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException taken)
            when (taken.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
        {
            return false;
        }
    }
}
