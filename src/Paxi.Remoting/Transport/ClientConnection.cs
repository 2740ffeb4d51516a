using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A connection to a peer that may send what a client sends and no more. Akka gets no frame of it as it came, only what
/// <see cref="ClientFilter"/> has read and let pass, written anew.
/// </summary>
/// <remarks>
/// Akka believes the address in a handshake: it sends there over that connection, and shuts out who had the address before. So a
/// peer that has dialled gets an alias, which is its connection's alone. It cannot stand in for a replica or another client, have
/// answers sent to a third, or be dialled.
/// </remarks>
internal sealed class ClientConnection : AssociationHandle, IHandleEventListener
{
    /// <summary>Of the system's name in an alias.</summary>
    public const string AliasPrefix = "paxi-caller-";

    private static readonly ByteString Heartbeat = AkkaInstruction.Heartbeat;

    /// <summary>Whatever the peer says at its end: Akka then forgets it, and nobody is told of a quarantine.</summary>
    private static readonly ByteString End = AkkaInstruction.ShuttingDown;

    private readonly SocketConnection _connection;
    private readonly ClientFilter _filter;
    private readonly Address _alias;
    private readonly (string Own, string Alias, string Claimed) _addresses;
    private IHandleEventListener? _akka;
    private bool _isCutOff;

    /// <param name="connection">Ends with this one.</param>
    /// <param name="filter">With the peer's rights.</param>
    /// <param name="alias">Under which Akka knows the peer.</param>
    /// <param name="claimed">Under which the peer knows itself.</param>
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

    /// <summary>An address of the transport as it stands in paths.</summary>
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
                var (passed, answer) = _filter.Judge(message);
                var sender = AkkaMessage.PathOf(message.Sender);
                if (answer is { } denial && sender.Length > 0)
                {
                    _connection.Write(new AkkaMessage(_addresses.Claimed + sender, denial, "").ToFrame());
                }

                // What is held back shows that the peer lives, all the same.
                return passed is not { } judged ? Heartbeat
                    : new AkkaMessage(_addresses.Own + judged.Path, judged.Payload, sender.Length > 0 ? _addresses.Alias + sender : "").ToFrame();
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
