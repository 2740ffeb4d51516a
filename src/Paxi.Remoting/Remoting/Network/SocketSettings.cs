using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Configuration;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The settings that <see cref="SocketTransport"/> reads from <c>akka.remote.dot-netty.tcp</c>. Their names and
/// meanings are Akka's.
/// </summary>
internal sealed class SocketSettings
{
    private const int MinFrameBytes = 32_000;

    private static readonly long MaxSendBuffer = KernelCap("wmem_max");
    private static readonly long MaxReceiveBuffer = KernelCap("rmem_max");

    /// <exception cref="ConfigurationException">A value is invalid.</exception>
    public SocketSettings(Config config)
    {
        Host = config.GetString("hostname") is { Length: > 0 } host ? Supported(host) : IPAddress.Any.ToString();
        Port = config.GetInt("port");
        PublicHost = Bracketed(config.GetString("public-hostname") is { Length: > 0 } publicHost ? publicHost : Host);
        PublicPort = config.GetInt("public-port") is > 0 and var publicPort ? publicPort : null;
        ConnectTimeout = config.GetTimeSpan("connection-timeout");
        MaxFrameBytes = Size(config, "maximum-frame-size") is >= MinFrameBytes and var size
            ? size
            : throw new ConfigurationException($"maximum-frame-size must be at least {MinFrameBytes} bytes");
        SendBufferBytes = BufferBytes(Size(config, "send-buffer-size"), MaxSendBuffer);
        ReceiveBufferBytes = BufferBytes(Size(config, "receive-buffer-size"), MaxReceiveBuffer);
        Backlog = config.GetInt("backlog");
        IsNoDelay = config.GetBoolean("tcp-nodelay");
        IsKeepAlive = config.GetBoolean("tcp-keepalive");
        Family = config.GetBoolean("dns-use-ipv6") ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
    }

    /// <summary>Where this process listens.</summary>
    public string Host { get; }

    public int Port { get; }

    /// <summary>The host name that peers use.</summary>
    public string PublicHost { get; }

    /// <summary>Whether the resolver chooses the listening address, from the name that peers use.</summary>
    public bool ListensAtOwnName =>
        Host.Equals(PublicHost, StringComparison.OrdinalIgnoreCase) && !IPAddress.TryParse(Host, out _);

    /// <summary>The port that peers use, or null if it is the listening port.</summary>
    public int? PublicPort { get; }

    public TimeSpan ConnectTimeout { get; }

    /// <summary>The maximum size of a frame, without its length prefix.</summary>
    public int MaxFrameBytes { get; }

    /// <summary>The socket's send buffer size, or 0 to let the operating system choose.</summary>
    public int SendBufferBytes { get; }

    /// <summary>The socket's receive buffer size, or 0 to let the operating system choose.</summary>
    public int ReceiveBufferBytes { get; }

    public int Backlog { get; }

    public bool IsNoDelay { get; }

    public bool IsKeepAlive { get; }

    /// <summary>Addresses of this family are tried first when a name resolves to several.</summary>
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

    /// <returns>
    /// An endpoint of the preferred <see cref="Family"/> if there is one, and one of the other family if the name has
    /// both.
    /// </returns>
    /// <exception cref="SocketException">The name is not known.</exception>
    public async Task<(IPEndPoint Preferred, IPEndPoint? Other)> ResolveAsync(string host, int port)
    {
        var found = await NameResolver.Shared.ResolveAsync(host).ConfigureAwait(false);
        var address = Array.Find(found, one => one.AddressFamily == Family) ?? found[0];
        var other = Array.Find(found, one => one.AddressFamily != address.AddressFamily);
        return (new IPEndPoint(address, port), other is null ? null : new IPEndPoint(other, port));
    }

    /// <summary>The host to listen at. On a machine without IPv6, all addresses means all IPv4 addresses.</summary>
    public static string Supported(string host) => host is "::" or "[::]" && !Socket.OSSupportsIPv6 ? "0.0.0.0" : host;

    /// <summary>Formats a host for use in an address: an IPv6 literal is put in brackets.</summary>
    public static string Bracketed(string host) =>
        IPAddress.TryParse(host, out var literal) && literal.AddressFamily == AddressFamily.InterNetworkV6
            ? $"[{host.Trim('[', ']')}]"
            : host;

    /// <summary>
    /// Linux caps an explicit buffer size, often at 208 KiB, and then stops tuning the buffer (socket(7), tcp(7)). Left
    /// alone, the buffer grows to several MiB, which a long-distance link needs.
    /// </summary>
    public static int BufferBytes(int wanted, long cap) => wanted <= cap ? wanted : 0;

    private static long KernelCap(string name)
    {
        try
        {
            return OperatingSystem.IsLinux()
                ? long.Parse(File.ReadAllText($"/proc/sys/net/core/{name}"), CultureInfo.InvariantCulture)
                : long.MaxValue;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or FormatException)
        {
            // A container may hide the limit. Automatic tuning works with any limit.
            return 0;
        }
    }

    private static int Size(Config config, string name) => (int)Math.Min(int.MaxValue, config.GetByteSize(name) ?? 0);
}
