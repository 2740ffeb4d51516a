using System.Net.Sockets;

namespace Paxi.TestKit.Ports;

/// <summary>Finds unused TCP ports on the loopback interface.</summary>
internal static class FreePorts
{
    /// <summary>Processes with nearby IDs start far apart, so that one rarely follows another on its ports.</summary>
    private static readonly PortPool s_pool = new(start: Environment.ProcessId * 77L);

    /// <summary>
    /// Returns distinct free ports. No other running process gets them from this method, but a program that chooses
    /// its ports in another way may take one before it is used.
    /// </summary>
    /// <exception cref="SocketException">There are not enough free ports.</exception>
    public static int[] Take(int count) => s_pool.Take(count);
}
