using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Google.Protobuf;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Authenticates inbound connections: first TLS, then Akka's handshake with the token. A TLS peer without a certificate
/// must send a user's token in a <see cref="TokenPreamble"/> before any of its frames is read. Akka never sees a peer
/// that fails. The number of unauthenticated connections, and the bytes and time of each, are bounded.
/// </summary>
/// <param name="system">The listening actor system.</param>
/// <param name="trust">Its TLS and access rules.</param>
/// <param name="timeout">The time allowed from the connection to the end of the handshake.</param>
/// <param name="log">The transport's log.</param>
internal sealed class InboundAuthenticator(ActorSystem system, TrustPolicy trust, TimeSpan timeout, ILoggingAdapter log)
{
    public const int MaxUnauthenticated = 512;

    /// <summary>All replicas and some clients may be on one machine, and start at once.</summary>
    public const int MaxUnauthenticatedPerAddress = 128;

    /// <summary>Room for a handshake with the longest token.</summary>
    public const int MaxFrameBytes = 4 << 10;

    private const string NoCredentials = "with TLS, this port needs a user's token or a client certificate";

    /// <summary>The first byte that a TLS client sends.</summary>
    private const byte TlsHandshake = 0x16;

    /// <summary>
    /// The TLS alert "unexpected message", from which a peer without TLS can tell that this port needs it.
    /// </summary>
    private static readonly byte[] TlsAlert = [0x15, 0x03, 0x03, 0x00, 0x02, 0x02, 0x0A];

    private readonly RemoteAccess _access = RemoteAccess.Of(system);
    private readonly ClusterIds _clusters = ClusterIds.Of(system);

    public ConnectionLimit Unauthenticated { get; } =
        new(ConnectionBudget.Of(system).MaxHandshakes, MaxUnauthenticatedPerAddress);

    public ConnectionBudget.Port Clients { get; } = ConnectionBudget.Of(system).NewPortWithinHeap();

    public FrameBudget? ClientRequests { get; } = ConnectionBudget.Of(system).NewFrameBudget(128 << 20);

    public FrameBudget? ClientReplies { get; } = ConnectionBudget.Of(system).NewFrameBudget(256 << 20);

    /// <summary>Whether the sender of this handshake says that it is a replica. It only selects a message.</summary>
    public static bool IsFromReplica(ReadOnlyMemory<byte> frame, Address own) =>
        PeerInfo.Find(frame) is { IsClient: false } && AkkaHandshake.Find(frame)?.Origin.System == own.System;

    /// <summary>Authenticates a peer. Returns null and closes the socket if it is rejected.</summary>
    /// <param name="socket">Just accepted.</param>
    /// <param name="own">The transport's address.</param>
    /// <param name="shutdown">Ends all waiting.</param>
    [SuppressMessage(
        "Reliability", "CA2000", Justification = "The streams go with the peer, or are disposed of at the end.")]
    public async Task<AdmittedPeer?> AdmitAsync(Socket socket, Address own, CancellationToken shutdown)
    {
        var from = (IPEndPoint)socket.RemoteEndPoint!;
        from = from.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(from.Address.MapToIPv4(), from.Port) : from;
        var peer = from.Address.ToString();
        var raw = new UnauthenticatedStream(socket);
        var tls = trust.Tls is null ? null : new SslStream(raw);
        var (isCrowded, isKnown) = (false, false);
        AdmittedPeer? admitted = null;
        string? validationError = null;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(shutdown);
        end.CancelAfter(timeout);
        using var place = Unauthenticated.Take(from.Address, () =>
        {
            isCrowded = true;
            socket.Dispose();
        });
        try
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (!await MatchesTlsAsync(socket, raw, peer, end.Token).ConfigureAwait(false))
            {
                return null;
            }

            if (trust.Tls is { HasCertificate: false })
            {
                _access.Refused.Report(peer, "a client without a certificate accepts no connections");
                return null;
            }

            if (tls is not null)
            {
                await tls.AuthenticateAsServerAsync(
                    trust.Tls!.ServerOptions(!trust.AcceptsTokenAlone, reason => validationError = reason), end.Token)
                    .ConfigureAwait(false);
            }

            var stream = tls ?? (Stream)raw;
            var certificate = tls?.RemoteCertificate as X509Certificate2;
            var hasOnlyToken = tls is not null && certificate is null;
            var token = hasOnlyToken ? await TokenPreamble.ReadAsync(stream, end.Token).ConfigureAwait(false) : null;
            if (hasOnlyToken && !trust.AcceptsAlone(token))
            {
                // A client asks for the replica's address without its token, so only a wrong token is reported now.
                isKnown = token is not null;
                if (isKnown)
                {
                    _access.Refused.Report(peer, ClientFilter.UnknownToken, "token");
                }

                await WriteFrameAsync(
                    stream, AnswerOf(own, isKnown ? ClientFilter.UnknownToken : NoCredentials), end.Token)
                    .ConfigureAwait(false);
                await DiscardAsync(raw, end.Token).ConfigureAwait(false);
                return null;
            }

            var frame = await ReadFrameAsync(stream, end.Token).ConfigureAwait(false);
            var handshake = AkkaHandshake.Find(frame) ?? throw new WireFormatException("no handshake");

            // The token that has admitted the peer also identifies it, whatever its handshake says.
            handshake = handshake with { Cookie = token ?? handshake.Cookie };
            if (!trust.Takes(handshake.Origin, certificate))
            {
                _access.Refused.Report(peer, $"it could not be verified as {ClientConnection.UriOf(handshake.Origin)}, "
                    + "and a client accepts connections only from its replicas");
                return null;
            }

            var caller = trust.Rules.Identify(handshake.Cookie, certificate);
            if (caller is null or { PermissionsOnAnyKey: Permissions.None })
            {
                isKnown = true;
                var filter = new ClientFilter(system, _access, caller, peer, certificate);
                var needed = IsFromReplica(frame, own) ? Permissions.Replicate : Permissions.Read;
                var denial = MarkIfForeign(AnswerOf(own, filter.Refusal(needed)), frame);
                await WriteFrameAsync(stream, denial, end.Token).ConfigureAwait(false);
                await RejectAsync(stream, filter, handshake.Origin, end.Token).ConfigureAwait(false);
                return null;
            }

            if (PeerInfo.Find(frame) is { } info && (info.IsProbe || info.Dialled != PeerInfo.NameOf(own)))
            {
                // Akka would give up its working connection with that peer for this one, which the peer closes.
                var answer = _clusters.OwnInfo.AppendTo(AnswerOf(own, refusal: ""));
                await WriteFrameAsync(stream, answer, end.Token).ConfigureAwait(false);
                return null;
            }

            var host = CallerHost.Of(from.Address, ((IPEndPoint)socket.LocalEndPoint!).Address, handshake.Origin.Host);
            var isReplica = !hasOnlyToken && caller.May(Permissions.Replicate)
                && trust.MayHostReplica(handshake.Origin) && PeerInfo.Find(frame) is not { IsClient: true };
            var slot = isReplica ? null : Clients.TryTake();
            if (!isReplica && slot is null)
            {
                _access.Refused.Report(peer, Clients.Refusal, "limit");
                return null;
            }

            raw.Admit();
            return admitted = new AdmittedPeer(
                from, tls, UnsafeByteOperations.UnsafeWrap(frame), handshake, caller, slot, host, hasOnlyToken);
        }
        catch (WireFormatException)
        {
            log.Warning(SocketConnection.NoFrame, SocketSettings.Bracketed(peer));
            return null;
        }
        catch (Exception fault)
            when (fault is IOException or SocketException or OperationCanceledException or ObjectDisposedException
                or AuthenticationException or CryptographicException)
        {
            var limit = isCrowded ? "too many unauthenticated connections"
                : raw.IsExhausted ? $"it sent {UnauthenticatedStream.MaxBytes} bytes without authenticating"
                : end.IsCancellationRequested && !isKnown ? $"no handshake within {timeout.TotalSeconds:0.###} s"
                : null;
            // A peer that just closes the connection was probing the port, and is not reported.
            validationError ??= fault is AuthenticationException
                ? $"TLS failed: {fault.GetBaseException().Message}"
                : null;
            if (!shutdown.IsCancellationRequested && (limit ?? validationError) is { } reason)
            {
                _access.Refused.Report(peer, reason, limit is null ? "certificate" : "limit");
            }

            return null;
        }
        finally
        {
            if (admitted is null)
            {
                socket.Dispose();
                await (tls ?? (Stream)raw).DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <exception cref="WireFormatException">The frame exceeds the limit for unauthenticated peers.</exception>
    public static async Task<byte[]> ReadFrameAsync(Stream stream, CancellationToken end)
    {
        var header = new byte[FrameReader.HeaderBytes];
        await stream.ReadExactlyAsync(header, end).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
        var frame = length <= MaxFrameBytes
            ? new byte[length]
            : throw new WireFormatException($"a frame of {length} bytes");
        await stream.ReadExactlyAsync(frame, end).ConfigureAwait(false);
        return frame;
    }

    public static ValueTask WriteFrameAsync(Stream stream, ByteString frame, CancellationToken end)
    {
        var buffer = new FrameBuffer();
        buffer.Add(frame);
        return stream.WriteAsync(buffer.Written, end);
    }

    /// <summary>Whether the peer starts with TLS exactly if this port uses TLS.</summary>
    private async Task<bool> MatchesTlsAsync(Socket socket, Stream raw, string peer, CancellationToken end)
    {
        // A TLS record type is followed by a 3 and a small number. As a frame length, that would exceed any Akka
        // handshake.
        var first = new byte[3];
        var count = await socket.ReceiveAsync(first, SocketFlags.Peek, end).ConfigureAwait(false);
        var isTls = first[0] == TlsHandshake && (trust.Tls is not null || (first[1] == 3 && first[2] > 0));
        if (count == 0 || isTls == (trust.Tls is not null))
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return count > 0;
        }

        _access.Refused.Report(
            peer,
            isTls ? "it uses TLS, but paxi.tls is not set here" : "it does not use TLS, but paxi.tls is set here");
        if (!isTls)
        {
            // A socket that is closed with bytes unread resets the connection, and the answer is lost.
            _ = await raw.ReadAsync(new byte[MaxFrameBytes], end).ConfigureAwait(false);
            await raw.WriteAsync(TlsAlert, end).ConfigureAwait(false);
        }

        return false;
    }

    /// <param name="refusal">Empty for none.</param>
    private ByteString AnswerOf(Address own, string refusal) =>
        new AkkaHandshake(own, (ulong)AddressUidExtension.Uid(system), refusal).ToFrame();

    /// <summary>
    /// Waits until the peer closes the connection, because closing it here could lose the denial. Its bytes are not
    /// even decrypted. The loop ends with an exception when the peer exceeds its time or byte limit.
    /// </summary>
    private static async Task DiscardAsync(UnauthenticatedStream raw, CancellationToken end)
    {
        var buffer = new byte[MaxFrameBytes];
        while (await raw.ReadAsync(buffer, end).ConfigureAwait(false) > 0)
        {
            // The stream counts the bytes.
        }
    }

    /// <summary>An open replica stops when its probe is denied, unless the denial is from another cluster.</summary>
    private ByteString MarkIfForeign(ByteString denial, byte[] asked) =>
        PeerInfo.Find(asked) is { IsProbe: true, Cluster: not 0 and var theirs }
        && _clusters.Own is not 0 and var ours && ours != theirs
            ? new PeerInfo(0, 0, IsClient: false) { IsOtherCluster = true }.AppendTo(denial)
            : denial;

    /// <summary>
    /// A caller without any permission is not admitted, but is told why, so that its commands fail at once and with a
    /// known outcome.
    /// </summary>
    private static async Task RejectAsync(Stream stream, ClientFilter filter, Address claimed, CancellationToken end)
    {
        try
        {
            // The loop ends with an exception when the peer exceeds its time or byte limit.
            while (true)
            {
                if (AkkaMessage.Find(await ReadFrameAsync(stream, end).ConfigureAwait(false)) is { } message
                    && filter.Check(message).Answer is { } denial
                    && AkkaMessage.PathOf(message.Sender) is { Length: > 0 } sender)
                {
                    var frame = new AkkaMessage(ClientConnection.UriOf(claimed) + sender, denial, "").ToFrame();
                    await WriteFrameAsync(stream, frame, end).ConfigureAwait(false);
                }
            }
        }
        catch (WireFormatException fault)
        {
            filter.ReportStray(fault.Message);
        }
    }
}

/// <summary>A peer that was authenticated and admitted.</summary>
/// <param name="From">Its end of the connection.</param>
/// <param name="Tls">Null without TLS.</param>
/// <param name="Frame">Its first frame, which was already read.</param>
/// <param name="Handshake">The handshake in that frame.</param>
/// <param name="Caller">Its identity, with at least one permission.</param>
/// <param name="Slot">Its share of the <see cref="ConnectionBudget"/>; null for a replica.</param>
/// <param name="Host">See <see cref="CallerHost"/>.</param>
/// <param name="HasOnlyToken">Whether it uses TLS without a certificate. Such a peer is always a client.</param>
internal sealed record AdmittedPeer(
    IPEndPoint From, SslStream? Tls, ByteString Frame, AkkaHandshake Handshake, Caller Caller, IDisposable? Slot,
    string Host, bool HasOnlyToken);
