using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Discovery;

/// <summary>
/// Detects what listens on a port by sending the first frame of Akka.Remote's handshake. An HTTP server rejects it with
/// an HTTP response. An actor system answers with its own address, which is needed because it drops messages sent to
/// any other name, such as <c>localhost</c> for <c>127.0.0.1</c>.
/// <code>
/// frame    length (4 bytes, little-endian), then in Protocol Buffers
/// 2 instruction { 1 command = ASSOCIATE, 2 handshake { 1 origin { 1 system, 2 host, 3 port, 4 protocol }, 2 uid } }
/// </code>
/// </summary>
internal static class ProtocolProbe
{
    /// <summary>The name of the actor systems that send the requests.</summary>
    public const string SystemName = "paxi-client";

    private const int MaxFrameBytes = 1024;
    private const int Associate = 1;

    /// <summary>
    /// Returns the address with its scheme (null if it speaks neither protocol), and the local address that reaches it.
    /// </summary>
    /// <param name="tls">
    /// This machine's TLS files. With them, an address without a scheme is never contacted in plaintext.
    /// </param>
    /// <exception cref="System.Security.Authentication.AuthenticationException">
    /// The port has no TLS, or a certificate is rejected.
    /// </exception>
    /// <exception cref="SocketException">The connection failed.</exception>
    /// <exception cref="IOException">The connection was closed without an answer.</exception>
    public static async Task<(Contact? There, string Here)> ExchangeAsync(
        Contact contact, TlsFiles? tls, CancellationToken cancellation)
    {
        using var client = new TcpClient();
        var found = await NameResolver.Shared.ResolveAsync(contact.Host, cancellation);
        await client.ConnectAsync(found, contact.Port, cancellation);
        var local = (IPEndPoint)client.Client.LocalEndPoint!;
        var here = (local.Address.IsIPv4MappedToIPv6 ? local.Address.MapToIPv4() : local.Address).ToString();
        await using Stream stream = tls is null ? client.GetStream()
            : await RestClient.SecureAsync(client.GetStream(), contact.Host, tls, cancellation);
        await stream.WriteAsync(Frame(SystemName, here, local.Port), cancellation);
        var head = new byte[sizeof(int)];
        var answered = stream.ReadExactlyAsync(head, cancellation).AsTask();
        if (tls is not null)
        {
            await TlsWakeUp.RunAsync(answered, () => TlsWakeUp.TrySend(stream, AkkaInstruction.Heartbeat));
        }

        await answered;
        if (head is [0x15, 0x03, _, _])
        {
            // A TLS alert.
            throw new System.Security.Authentication.AuthenticationException(
                "it uses TLS; add --authority, and a token or a certificate");
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(head);
        if (length is < 1 or > MaxFrameBytes)
        {
            var scheme = tls is null ? Contact.HttpScheme : Contact.HttpsScheme;
            return (head.AsSpan().SequenceEqual("HTTP"u8) ? contact with { Scheme = scheme } : null, here);
        }

        var body = new byte[length];
        await stream.ReadExactlyAsync(body, cancellation);

        // Otherwise an application logs the end of the connection as an error.
        _ = TlsWakeUp.TrySend(stream, AkkaInstruction.ShuttingDown);
        return (tls is not null && Origin(body) is { } secure
            ? secure with { Scheme = $"{ReplicaAddresses.Secure}://{secure.Remote.System}@" }
            : Origin(body), here);
    }

    public static byte[] Frame(string system, string host, int port)
    {
        byte[] origin =
        [
            .. Field(1, to => to.WriteString(system)), .. Field(2, to => to.WriteString(Bracketed(host))),
            .. Field(3, to => to.WriteInt32(port), WireFormat.WireType.Varint),
            .. Field(4, to => to.WriteString("tcp")),
        ];
        var uid = Field(
            2, to => to.WriteFixed64((ulong)Random.Shared.Next(1, int.MaxValue)), WireFormat.WireType.Fixed64);
        var command = Field(1, to => to.WriteEnum(Associate), WireFormat.WireType.Varint);
        byte[] frame = [0, 0, 0, 0, .. Nested(2, [.. command, .. Nested(2, [.. Nested(1, origin), .. uid])])];
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - sizeof(int));
        return frame;
    }

    /// <summary>The sender of the frame with this body; null if it is not an actor system's handshake.</summary>
    public static Contact? Origin(byte[] body)
    {
        try
        {
            var origin = Inner(Inner(Inner(body, 2), 2), 1);
            var host = Read(origin, 2, static from => from.ReadString()) ?? "";
            var name = Read(origin, 1, static from => from.ReadString());
            var port = Read(origin, 3, static from => from.ReadInt32());
            return Contact.FindActorSystem($"{ReplicaAddresses.Plain}://{name}@{Bracketed(host)}:{port}");
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static string Bracketed(string host) => host.Contains(':') ? $"[{host.Trim('[', ']')}]" : host;

    private static byte[] Nested(int number, byte[] message) =>
        Field(number, to => to.WriteBytes(ByteString.CopyFrom(message)));

    private static byte[] Field(
        int number, Action<CodedOutputStream> write, WireFormat.WireType type = WireFormat.WireType.LengthDelimited)
    {
        using var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes);
        output.WriteTag(number, type);
        write(output);
        output.Flush();
        return bytes.ToArray();
    }

    private static byte[] Inner(byte[] message, int number) =>
        Read(message, number, static from => from.ReadBytes().ToByteArray()) ?? [];

    private static T? Read<T>(byte[] message, int number, Func<CodedInputStream, T> read)
    {
        using var input = new CodedInputStream(message);
        for (var tag = input.ReadTag(); tag != 0; tag = input.ReadTag())
        {
            if (WireFormat.GetTagFieldNumber(tag) == number)
            {
                return read(input);
            }

            input.SkipLastField();
        }

        return default;
    }
}
