using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Google.Protobuf;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.StateMachines;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Actors.Tests.Security;

/// <summary>An actor system <c>paxi</c> on loopback as Paxi's programs set it up, and the warnings that it logs.</summary>
internal sealed class SecureNode : IAsyncDisposable
{
    public const string Akkas = "akka.remote.dot-netty.tcp.transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"";

    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly ConcurrentQueue<string> _lines = new();

    /// <param name="tls">Null for none.</param>
    /// <param name="hocon">Sections <c>paxi</c> and <c>akka</c>.</param>
    /// <param name="ports">Of the replicas 1.1, 1.2, …; null for one on a free port.</param>
    /// <param name="index">Which of them this is.</param>
    /// <param name="innerPort">Where it listens behind a relay; null for its own port.</param>
    public SecureNode(
        PaxiTlsOptions? tls, string hocon = "", IReadOnlyList<int>? ports = null, int index = 0, int? innerPort = null)
    {
        Ports = ports ?? [.. FreePorts.Take(1)];
        Settings = SettingsOf(Ports, tls, hocon);
        Id = Settings.Ids[index];
        var config = ConfigurationFactory.ParseString($$"""
            paxi.journal = memory
            akka { stdout-loglevel = OFF, loggers = [] }
            akka.remote { dot-netty.tcp.port = {{innerPort ?? Ports[index]}}, shutdown-timeout = 500ms }
            """)
            .WithFallback(SystemConfiguration.Client(Settings)).WithFallback(Reference.Under("paxi", Settings.Section));
        System = (ExtendedActorSystem)ActorSystem.Create(PaxiSettings.SystemName, SystemConfiguration.Setup(Settings, config));
        System.EventStream.Subscribe(System.ActorOf(Props.Create(() => new Ear(_lines))), typeof(Warning));
    }

    public ExtendedActorSystem System { get; }

    public PaxiSettings Settings { get; }

    public ReplicaId Id { get; }

    public IReadOnlyList<int> Ports { get; }

    public Address Address => System.Provider.DefaultAddress;

    public long Refusals => RemoteAccess.Of(System).Refused.Count;

    public static PaxiSettings SettingsOf(IReadOnlyList<int> ports, PaxiTlsOptions? tls, string hocon = "")
    {
        var scheme = tls is null && !hocon.Contains("enable-ssl", StringComparison.Ordinal) ? "akka.tcp" : "akka.ssl.tcp";
        var addresses = ports.Select((port, index) => $"paxi.address.\"1.{index + 1}\" = \"{scheme}://paxi@127.0.0.1:{port}\"\n");
        var config = ConfigurationFactory.ParseString($"{string.Concat(addresses)}paxi.journal = memory\n{hocon}")
            .WithFallback(tls?.ToHocon() ?? Config.Empty);
        return SettingsLoader.Of("test", config) with
        {
            Akka = config.HasPath("akka") ? Reference.Under("akka", config.GetConfig("akka")) : Config.Empty,
        };
    }

    public static Task UntilAsync(Func<bool> holds) => Polling.Default.UntilAsync(holds);

    public SecureNode WithReplica(string protocol = "paxos", Func<IStateMachine>? machine = null)
    {
        PaxiExtension.Get(System).StartReplica(new PaxiOptions { Self = Id, Protocol = ProtocolList.Find(protocol), StateMachine = machine });
        return this;
    }

    public PaxiClient Connect(PaxiTlsOptions? tls, string token = "", string hocon = "") => PaxiClient.Connect(SettingsOf(
        Ports, tls, $"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\npaxi.client.timeout = 60s\npaxi.access.token = \"{token}\"\n{hocon}"));

    public string[] Lines(string part) => [.. _lines.Where(line => line.Contains(part, StringComparison.Ordinal))];

    public Task SaysAsync(string part) => UntilAsync(() => Lines(part).Length > 0);

    public async ValueTask DisposeAsync() => await System.Terminate();

    private sealed class Ear : ReceiveActor
    {
        public Ear(ConcurrentQueue<string> lines) => Receive<Warning>(warning => lines.Enqueue(warning.Message.ToString()!));
    }
}

/// <summary>One end of a connection that says what a test wants it to, frame by frame.</summary>
internal sealed class RawPeer(Stream stream) : IDisposable
{
    public Stream Stream => stream;

    /// <param name="port">On loopback.</param>
    /// <param name="tls">Null for none.</param>
    /// <param name="from">Another address of loopback to come from.</param>
    public static async Task<RawPeer> DialAsync(int port, PaxiTlsOptions? tls = null, string from = "127.0.0.1")
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
        await socket.ConnectAsync(IPAddress.Loopback, port);
        var plain = new NetworkStream(socket, ownsSocket: true);
        if (tls is null)
        {
            return new RawPeer(plain);
        }

        var secure = new SslStream(plain);
        try
        {
            await secure.AuthenticateAsClientAsync(TestAuthority.Files(tls).ClientOptions("127.0.0.1"));
            return new RawPeer(secure);
        }
        catch
        {
            await secure.DisposeAsync();
            throw;
        }
    }

    public static async Task<RawPeer> AcceptAsync(TcpListener listener, PaxiTlsOptions tls)
    {
        var secure = new SslStream(new NetworkStream(await listener.AcceptSocketAsync().WaitAsync(SecureNode.WaitTimeout), ownsSocket: true));
        await secure.AuthenticateAsServerAsync(TestAuthority.Files(tls).ServerOptions(requireClientCertificate: true));
        return new RawPeer(secure);
    }

    /// <summary>The other's handshake; null when it closes the connection instead.</summary>
    public async Task<AkkaHandshake?> GreetAsync(string system = "somebody", int port = 1, string token = "")
    {
        await SendAsync(new AkkaHandshake(new Address(stream is SslStream ? "ssl.tcp" : "tcp", system, "127.0.0.1", port), 7, token).ToFrame());
        return await ReadAsync() is { } frame ? AkkaHandshake.Find(frame) : null;
    }

    public async Task SendAsync(ByteString frame)
    {
        var buffer = new FrameBuffer();
        buffer.Add(frame);
        try
        {
            await stream.WriteAsync(buffer.Written);
        }
        catch (IOException)
        {
            // The next read tells.
        }
    }

    /// <summary>Null at the end.</summary>
    public async Task<byte[]?> ReadAsync()
    {
        using var timeout = new CancellationTokenSource(SecureNode.WaitTimeout);
        try
        {
            var header = new byte[FrameReader.HeaderBytes];
            await stream.ReadExactlyAsync(header, timeout.Token);
            var frame = new byte[BitConverter.ToInt32(header)];
            await stream.ReadExactlyAsync(frame, timeout.Token);
            return frame;
        }
        catch (Exception end) when (end is IOException or System.Security.Authentication.AuthenticationException)
        {
            return null;
        }
    }

    /// <summary>The next one from actor to actor; null at the end.</summary>
    public async Task<AkkaMessage?> ReadMessageAsync()
    {
        while (await ReadAsync() is { } frame)
        {
            if (AkkaMessage.Find(frame) is { } message)
            {
                return message;
            }
        }

        return null;
    }

    public void Dispose() => stream.Dispose();
}
