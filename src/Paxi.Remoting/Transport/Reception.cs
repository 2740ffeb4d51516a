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
/// A connection that was accepted, until it is known whose it is: TLS, then Akka's handshake with the token. Akka hears of no peer
/// that does not get through, so a stranger costs a place, some bytes and some time, each of them bounded.
/// </summary>
/// <param name="system">That listens.</param>
/// <param name="trust">Its rules.</param>
/// <param name="patience">From the connection to the end of the handshake.</param>
/// <param name="log">Of the transport.</param>
internal sealed class Reception(ActorSystem system, Trust trust, TimeSpan patience, ILoggingAdapter log)
{
    public const int MaxStrangers = 512;

    /// <summary>All replicas and some clients may be on one machine, and start at once.</summary>
    public const int MaxStrangersOfOne = 128;

    /// <summary>Room for a handshake with the longest token.</summary>
    public const int MaxFrameBytes = 4 << 10;

    /// <summary>The first byte of TLS from who dials.</summary>
    private const byte TlsHandshake = 0x16;

    /// <summary>TLS's "unexpected message": by it a peer without TLS can tell what is here.</summary>
    private static readonly byte[] TlsAlert = [0x15, 0x03, 0x03, 0x00, 0x02, 0x02, 0x0A];

    private readonly RemoteAccess _access = RemoteAccess.Of(system);
    private readonly ClusterIds _clusters = ClusterIds.Of(system);

    public Places Strangers { get; } = new(MaxStrangers, MaxStrangersOfOne);

    /// <summary>Whether the sender of this handshake says that it is a replica. It only selects a message.</summary>
    public static bool IsFromReplica(ReadOnlyMemory<byte> frame, Address own) =>
        PeerInfo.Find(frame) is { IsClient: false } && AkkaHandshake.Find(frame)?.Origin.System == own.System;

    /// <summary>Null for a peer that is not let in; its socket is closed then.</summary>
    /// <param name="socket">Just accepted.</param>
    /// <param name="own">The transport's address.</param>
    /// <param name="shutdown">Ends all waiting.</param>
    [SuppressMessage("Reliability", "CA2000", Justification = "The streams go with the entrant, or are disposed of at the end.")]
    public async Task<Entrant?> AdmitAsync(Socket socket, Address own, CancellationToken shutdown)
    {
        var from = (IPEndPoint)socket.RemoteEndPoint!;
        from = from.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(from.Address.MapToIPv4(), from.Port) : from;
        var peer = from.Address.ToString();
        var raw = new StrangerStream(socket);
        var tls = trust.Tls is null ? null : new SslStream(raw);
        var (isCrowded, isKnown) = (false, false);
        Entrant? entrant = null;
        string? objection = null;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(shutdown);
        end.CancelAfter(patience);
        using var place = Strangers.Take(from.Address, () =>
        {
            isCrowded = true;
            socket.Dispose();
        });
        try
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (!await SpeaksAlikeAsync(socket, raw, peer, end.Token).ConfigureAwait(false))
            {
                return null;
            }

            if (tls is not null)
            {
                await tls.AuthenticateAsServerAsync(trust.Tls!.ServerOptions(true, reason => objection = reason), end.Token).ConfigureAwait(false);
            }

            var stream = tls ?? (Stream)raw;
            var frame = await ReadFrameAsync(stream, end.Token).ConfigureAwait(false);
            var handshake = AkkaHandshake.Find(frame) ?? throw new WireFormatException("no handshake");
            var certificate = tls?.RemoteCertificate as X509Certificate2;
            if (!trust.Takes(handshake.Origin, certificate))
            {
                _access.Refused.Report(peer, $"it is not known to be {ClientConnection.Whole(handshake.Origin)}, and a client takes no others");
                return null;
            }

            var caller = trust.Rules.Identify(handshake.Cookie, certificate);
            if (caller is null or { Rights: Rights.None })
            {
                isKnown = true;
                var filter = new ClientFilter(system, _access, caller, peer, certificate);
                var needed = IsFromReplica(frame, own) ? Rights.Replicate : Rights.Read;
                await TurnAwayAsync(stream, filter, needed, own, handshake.Origin, end.Token).ConfigureAwait(false);
                return null;
            }

            if (PeerInfo.Find(frame) is { } info && (info.IsProbe || info.Dialled != PeerInfo.NameOf(own)))
            {
                // Akka would give up its working connection with that peer for this one, which the peer closes.
                var answer = new AkkaHandshake(own, (ulong)AddressUidExtension.Uid(system), "").ToFrame();
                await WriteFrameAsync(stream, _clusters.OwnInfo.AppendTo(answer), end.Token).ConfigureAwait(false);
                return null;
            }

            raw.Admit();
            return entrant = new Entrant(from, tls, UnsafeByteOperations.UnsafeWrap(frame), handshake, caller);
        }
        catch (WireFormatException)
        {
            log.Warning(SocketConnection.NoFrame, SocketSettings.Bracketed(peer));
            return null;
        }
        catch (Exception fault) when (fault is IOException or SocketException or OperationCanceledException or ObjectDisposedException
            or AuthenticationException or CryptographicException)
        {
            var limit = isCrowded ? "too many connections that are not authenticated yet"
                : raw.IsExhausted ? $"it sent {StrangerStream.MaxBytes} bytes and is not authenticated"
                : end.IsCancellationRequested && !isKnown ? $"no handshake within {patience.TotalSeconds:0.###} s"
                : null;
            // Whoever just closes the connection has probed the port.
            objection ??= fault is AuthenticationException ? $"TLS failed: {fault.GetBaseException().Message}" : null;
            if (!shutdown.IsCancellationRequested && (limit ?? objection) is { } reason)
            {
                _access.Refused.Report(peer, reason, limit is null ? "certificate" : "limit");
            }

            return null;
        }
        finally
        {
            if (entrant is null)
            {
                socket.Dispose();
                await (tls ?? (Stream)raw).DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <exception cref="WireFormatException">It is longer than a stranger's may be.</exception>
    private static async Task<byte[]> ReadFrameAsync(Stream stream, CancellationToken end)
    {
        var header = new byte[FrameReader.HeaderBytes];
        await stream.ReadExactlyAsync(header, end).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
        var frame = new byte[length <= MaxFrameBytes ? length : throw new WireFormatException($"a frame of {length} bytes")];
        await stream.ReadExactlyAsync(frame, end).ConfigureAwait(false);
        return frame;
    }

    private static ValueTask WriteFrameAsync(Stream stream, ByteString frame, CancellationToken end)
    {
        var buffer = new FrameBuffer();
        buffer.Add(frame);
        return stream.WriteAsync(buffer.Written, end);
    }

    /// <summary>Whether the peer begins with TLS where this port has it, and only there.</summary>
    private async Task<bool> SpeaksAlikeAsync(Socket socket, Stream raw, string peer, CancellationToken end)
    {
        // Behind the type of TLS's record stand a 3 and a small number; no handshake of Akka is so long.
        var first = new byte[3];
        var count = await socket.ReceiveAsync(first, SocketFlags.Peek, end).ConfigureAwait(false);
        var isTls = first[0] == TlsHandshake && (trust.Tls is not null || (first[1] == 3 && first[2] > 0));
        if (count == 0 || isTls == (trust.Tls is not null))
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return count > 0;
        }

        _access.Refused.Report(peer, isTls ? "it speaks TLS, and paxi.tls is not set here" : "it speaks no TLS, and paxi.tls is set here");
        if (!isTls)
        {
            // A socket that is closed with bytes unread resets the connection, and the answer is lost.
            _ = await raw.ReadAsync(new byte[MaxFrameBytes], end).ConfigureAwait(false);
            await raw.WriteAsync(TlsAlert, end).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>A caller without any right stays a stranger, but is told why: its commands fail at once and for certain.</summary>
    private async Task TurnAwayAsync(
        Stream stream, ClientFilter filter, Rights needed, Address own, Address claimed, CancellationToken end)
    {
        var answer = new AkkaHandshake(own, (ulong)AddressUidExtension.Uid(system), filter.Refusal(needed));
        await WriteFrameAsync(stream, answer.ToFrame(), end).ConfigureAwait(false);
        try
        {
            // Until the peer's time or bytes are used up.
            while (true)
            {
                if (AkkaMessage.Find(await ReadFrameAsync(stream, end).ConfigureAwait(false)) is { } message
                    && filter.Judge(message).Answer is { } denial && AkkaMessage.PathOf(message.Sender) is { Length: > 0 } sender)
                {
                    var frame = new AkkaMessage(ClientConnection.Whole(claimed) + sender, denial, "").ToFrame();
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

/// <summary>A peer that is let in.</summary>
/// <param name="From">Its end of the connection.</param>
/// <param name="Tls">Null without TLS.</param>
/// <param name="Frame">Its first one, which is read already.</param>
/// <param name="Handshake">What that holds.</param>
/// <param name="Caller">Who it is; one with a right.</param>
internal sealed record Entrant(IPEndPoint From, SslStream? Tls, ByteString Frame, AkkaHandshake Handshake, Caller Caller);
