using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A connection to a peer that may send only client messages. Akka never gets the peer's original frames, only
/// re-encoded ones that <see cref="ClientFilter"/> has accepted.
/// </summary>
/// <remarks>
/// Akka trusts the address in a handshake: it routes that address over the new connection and disconnects the previous
/// owner. So each inbound client gets an alias that is unique to its connection. It cannot impersonate a replica or
/// another client, redirect replies to a third party, or be dialled.
/// </remarks>
internal sealed class ClientConnection : AssociationHandle, IHandleEventListener
{
    /// <summary>The prefix of the system name in an alias.</summary>
    public const string AliasPrefix = "paxi-caller-";

    private static readonly ByteString Heartbeat = AkkaInstruction.Heartbeat;

    /// <summary>
    /// Replaces any closing frame of the peer, so that Akka forgets the peer without reporting a quarantine.
    /// </summary>
    private static readonly ByteString End = AkkaInstruction.ShuttingDown;

    private readonly SocketConnection _connection;
    private readonly ClientFilter _filter;
    private readonly Address _alias;
    private readonly (string Own, string Alias, string Claimed) _addresses;
    private IHandleEventListener? _akka;
    private bool _isCutOff;

    /// <param name="connection">The underlying connection, which closes with this one.</param>
    /// <param name="filter">The filter with the peer's permissions.</param>
    /// <param name="alias">The address by which Akka knows the peer.</param>
    /// <param name="claimed">The address that the peer gave as its own.</param>
    public ClientConnection(SocketConnection connection, ClientFilter filter, Address alias, Address claimed)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        (_connection, _filter, _alias) = (connection, filter, alias);
        _addresses = (Whole(LocalAddress), Whole(alias), Whole(claimed));
        _ = ReadHandlerSource.Task.ContinueWith(
            task =>
            {
                _akka = task.Result;
                connection.ReadHandlerSource.SetResult(this);
            },
            CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    /// <summary>Sent to the peer in the answer to its handshake, for its log; null for nothing.</summary>
    public string? Notice { get; init; }

    /// <summary>Formats a transport address as it appears in actor paths.</summary>
    public static string Whole(Address address) => address.WithProtocol($"akka.{address.Protocol}").ToString();

    public override bool Write(ByteString payload) => _connection.Write(
        AkkaMessage.Find(payload.Memory) is { } message
            ? (message with { Recipient = _addresses.Claimed + AkkaMessage.PathOf(message.Recipient) }).ToFrame()
            : Notice is not null && AkkaHandshake.Find(payload.Memory) is { } handshake
            ? (handshake with { Cookie = Notice }).ToFrame()
            : payload);

    [Obsolete("As the base says; Akka still calls it.")]
    public override void Disassociate() => _connection.Disassociate();

    public void Notify(IHandleEvent ev)
    {
        if (ev is not InboundPayload inbound)
        {
            _akka!.Notify(ev is Disassociated ? new Disassociated(DisassociateInfo.Shutdown) : ev);
            return;
        }

        try
        {
            if (!_isCutOff && Screen(inbound.Payload.Memory) is { } frame)
            {
                _akka!.Notify(new InboundPayload(frame));
            }
        }
        catch (WireFormatException fault)
        {
            _isCutOff = true;
            _filter.ReportStray(fault.Message);
            _connection.Close(DisassociateInfo.Shutdown);
        }
    }

    private ByteString? Screen(ReadOnlyMemory<byte> frame)
    {
        switch (AkkaInstruction.CommandOf(frame))
        {
            case AkkaCommand.None when AkkaMessage.Find(frame) is { } message:
                var (passed, answer) = _filter.Check(message);
                var sender = AkkaMessage.PathOf(message.Sender);
                if (answer is { } denial && sender.Length > 0)
                {
                    _connection.Write(new AkkaMessage(_addresses.Claimed + sender, denial, "").ToFrame());
                }

                // A dropped message still shows that the peer is alive.
                return passed is not { } accepted ? Heartbeat
                    : new AkkaMessage(
                        _addresses.Own + accepted.Path,
                        accepted.Payload,
                        sender.Length > 0 ? _addresses.Alias + sender : "").ToFrame();
            case AkkaCommand.None:
                return null;
            case AkkaCommand.Associate:
                return new AkkaHandshake(_alias, AkkaHandshake.Find(frame)?.Uid ?? 0, "").ToFrame();
            case AkkaCommand.Heartbeat:
                return Heartbeat;
            default:
                return End;
        }
    }
}
