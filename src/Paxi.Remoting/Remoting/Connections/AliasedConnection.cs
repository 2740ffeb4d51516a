using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>A connection to a client, which Akka knows by an alias instead of the address that it announces.</summary>
/// <remarks>
/// Akka trusts the address in a handshake. It disconnects another peer that has announced the same one, keeps replying
/// on an earlier connection of the same peer, and dials the address when that connection has ended. So each inbound
/// client gets an alias that is unique to its connection. It cannot impersonate a replica or another client, redirect
/// replies to a third party, or be dialled.
/// </remarks>
internal abstract class AliasedConnection : AssociationHandle, IHandleEventListener
{
    /// <summary>The prefix of the system name in an alias.</summary>
    public const string AliasPrefix = "paxi-caller-";

    /// <summary>
    /// Replaces any closing frame of the peer, so that Akka forgets the peer without reporting a quarantine.
    /// </summary>
    private static readonly ByteString End = AkkaInstruction.ShuttingDown;

    private readonly SocketConnection _connection;
    private readonly Address _alias;
    private readonly (string Alias, string Claimed) _addresses;
    private IHandleEventListener? _akka;
    private bool _isCutOff;

    /// <param name="connection">The underlying connection, which closes with this one.</param>
    /// <param name="alias">The address by which Akka knows the peer.</param>
    /// <param name="claimed">The address that the peer gave as its own.</param>
    protected AliasedConnection(SocketConnection connection, Address alias, Address claimed)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        (_connection, _alias) = (connection, alias);
        _addresses = (UriOf(alias), UriOf(claimed));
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
    public static string UriOf(Address address) => address.WithProtocol($"akka.{address.Protocol}").ToString();

    public override bool Write(ByteString payload) => AkkaMessage.Find(payload.Memory) is { } message
        ? Send(message)
        : _connection.Write(Notice is not null && AkkaHandshake.Find(payload.Memory) is { } handshake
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
            if (!_isCutOff && Translate(inbound.Payload.Memory) is { } frame)
            {
                _akka!.Notify(new InboundPayload(frame));
            }
        }
        catch (WireFormatException fault)
        {
            _isCutOff = true;
            Report(fault);
            _connection.Close(DisassociateInfo.Shutdown);
        }
    }

    /// <summary>Returns what Akka gets for a message of the peer, or null to drop the message.</summary>
    /// <exception cref="WireFormatException">The peer must be disconnected.</exception>
    protected abstract AkkaMessage? Screen(AkkaMessage message);

    /// <summary>Logs why the peer is about to be disconnected.</summary>
    protected abstract void Report(WireFormatException fault);

    /// <summary>Sends a message to the peer, whatever address its recipient has.</summary>
    protected bool Send(AkkaMessage message) => _connection.Write(
        (message with { Recipient = _addresses.Claimed + AkkaMessage.PathOf(message.Recipient) }).ToFrame());

    /// <summary>
    /// Asks the peer to close the connection, and ignores its further frames. Closing it here could reset it, which
    /// the peer takes for a shutdown of this system.
    /// </summary>
    protected void AskToReconnect()
    {
        _isCutOff = true;
        _connection.Write(AkkaInstruction.ToFrame(AkkaCommand.Disassociate));
    }

    private ByteString? Translate(ReadOnlyMemory<byte> frame)
    {
        switch (AkkaInstruction.CommandOf(frame))
        {
            case AkkaCommand.None when AkkaMessage.Find(frame) is { } message:
                var sender = AkkaMessage.PathOf(message.Sender);

                // A dropped message still shows that the peer is alive.
                return Screen(message) is { } passed
                    ? (passed with { Sender = sender.Length > 0 ? _addresses.Alias + sender : "" }).ToFrame()
                    : AkkaInstruction.Heartbeat;
            case AkkaCommand.None:
                return null;
            case AkkaCommand.Associate:
                return new AkkaHandshake(_alias, AkkaHandshake.Find(frame)?.Uid ?? 0, "").ToFrame();
            case AkkaCommand.Heartbeat:
                return AkkaInstruction.Heartbeat;
            default:
                return End;
        }
    }
}
