using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Configuration;

namespace Paxi.Actors.Remoting;

/// <summary>What <see cref="SocketTransport"/> takes of the section <c>akka.remote.dot-netty.tcp</c>; the names and their meaning are Akka's.</summary>
internal sealed class SocketSettings
{
    private const int LeastFrameBytes = 32_000;

    private static readonly long MostToSend = KernelCap("wmem_max");
    private static readonly long MostToReceive = KernelCap("rmem_max");

    /// <exception cref="ConfigurationException">A value that cannot be.</exception>
    public SocketSettings(Config config)
    {
        Host = config.GetString("hostname") is { Length: > 0 } host ? host : IPAddress.Any.ToString();
        Port = config.GetInt("port");
        PublicHost = Bracketed(config.GetString("public-hostname") is { Length: > 0 } publicHost ? publicHost : Host);
        PublicPort = config.GetInt("public-port") is > 0 and var publicPort ? publicPort : null;
        ConnectTimeout = config.GetTimeSpan("connection-timeout");
        MaxFrameBytes = Size(config, "maximum-frame-size") is >= LeastFrameBytes and var size
            ? size
            : throw new ConfigurationException($"maximum-frame-size must be at least {LeastFrameBytes} bytes");
        SendBufferBytes = BufferBytes(Size(config, "send-buffer-size"), MostToSend);
        ReceiveBufferBytes = BufferBytes(Size(config, "receive-buffer-size"), MostToReceive);
        Backlog = config.GetInt("backlog");
        IsNoDelay = config.GetBoolean("tcp-nodelay");
        IsKeepAlive = config.GetBoolean("tcp-keepalive");
        Family = config.GetBoolean("dns-use-ipv6") ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
    }

    /// <summary>Where this process listens.</summary>
    public string Host { get; }

    public int Port { get; }

    /// <summary>Under which others know it.</summary>
    public string PublicHost { get; }

    /// <summary>Null for the one on which it listens.</summary>
    public int? PublicPort { get; }

    public TimeSpan ConnectTimeout { get; }

    /// <summary>Of a frame without its length.</summary>
    public int MaxFrameBytes { get; }

    /// <summary>Of the kernel; 0 for what it likes.</summary>
    public int SendBufferBytes { get; }

    /// <summary>Of the kernel; 0 for what it likes.</summary>
    public int ReceiveBufferBytes { get; }

    public int Backlog { get; }

    public bool IsNoDelay { get; }

    public bool IsKeepAlive { get; }

    /// <summary>Of the addresses that a name has, those of this family come first.</summary>
    public AddressFamily Family { get; }

    public void Apply(Socket socket)
    {
        if (SendBufferBytes > 0)
        {
            socket.SendBufferSize = SendBufferBytes;
        }

        if (ReceiveBufferBytes > 0)
        {
            socket.ReceiveBufferSize = ReceiveBufferBytes;
        }

        socket.NoDelay = IsNoDelay;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, IsKeepAlive);
    }

    /// <returns>The place of <see cref="Family"/>, or else any; and one of the other family, for a name that has both.</returns>
    /// <exception cref="SocketException">The name is not known.</exception>
    public async Task<(IPEndPoint Place, IPEndPoint? Other)> ResolveAsync(string host, int port)
    {
        if (IPAddress.TryParse(host.Trim('[', ']'), out var literal))
        {
            return (new IPEndPoint(literal, port), null);
        }

        var found = await Dns.GetHostAddressesAsync(host).ConfigureAwait(false);
        var address = Array.Find(found, one => one.AddressFamily == Family) ?? found.FirstOrDefault()
            ?? throw new SocketException((int)SocketError.HostNotFound);
        var other = Array.Find(found, one => one.AddressFamily != address.AddressFamily);
        return (new IPEndPoint(address, port), other is null ? null : new IPEndPoint(other, port));
    }

    /// <summary>As it stands in an address: a literal one of IPv6 in brackets.</summary>
    public static string Bracketed(string host) =>
        IPAddress.TryParse(host, out var literal) && literal.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{host.Trim('[', ']')}]" : host;

    /// <summary>
    /// Linux cuts a size that is set down to its cap, often 208 KiB, and tunes that buffer no more (socket(7), tcp(7)); left alone
    /// it grows to some MiB, which a far link needs.
    /// </summary>
    public static int BufferBytes(int wanted, long cap) => wanted <= cap ? wanted : 0;

    private static long KernelCap(string name)
    {
        try
        {
            return OperatingSystem.IsLinux() ? long.Parse(File.ReadAllText($"/proc/sys/net/core/{name}"), CultureInfo.InvariantCulture) : long.MaxValue;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or FormatException)
        {
            // A container may hide it; what the kernel tunes is right under every cap.
            return 0;
        }
    }

    private static int Size(Config config, string name) => (int)Math.Min(int.MaxValue, config.GetByteSize(name) ?? 0);
}
