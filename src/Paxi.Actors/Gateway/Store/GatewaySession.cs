using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The session in which a gateway proposes its own commands like a client, so that protocols need not know about them.
/// The caller repeats lost commands. A command whose session has expired is sent again in a new session, so it must be
/// idempotent.
/// </summary>
/// <param name="gateway">Acts as the client. Replies to it are passed to <see cref="Take"/>.</param>
/// <param name="pass">Receives a block on its way to the log.</param>
internal sealed class GatewaySession(IActorRef gateway, ITimeProvider clock, Random random, Action<IncomingBatch> pass)
{
    /// <summary>Evictions may raise the lowest allowed session ID again before a new session is open.</summary>
    private const int MaxRetries = 3;

    private byte[][] _commands = [];
    private int _retries;
    private ulong? _id;
    private ulong _minSessionId;
    private long _sequence;
    private bool _isOpen;

    /// <summary>Called with the sequence number and the result of each completed command.</summary>
    public Action<long, ReadOnlyMemory<byte>>? Done { get; set; }

    /// <summary>Proposes commands in one block. Earlier commands may no longer take effect.</summary>
    /// <returns>The last command's number.</returns>
    public long Propose(params byte[][] commands)
    {
        (_commands, _retries) = (commands, 0);
        _sequence += commands.Length + (_isOpen ? 0 : 1);
        Send();
        return _sequence;
    }

    public void Take(IClientReply reply)
    {
        if (reply is not ClientReplies replies || replies.Session != _id)
        {
            return;
        }

        try
        {
            for (var reader = new ResultReader(replies); reader.Next();)
            {
                if (reader.Status == CommandStatus.SessionExpired)
                {
                    (_id, _minSessionId, _isOpen) = (null, reader.Floor, false);
                    if (_retries++ < MaxRetries)
                    {
                        Send();
                    }

                    return;
                }

                if (reader.Status == CommandStatus.Done)
                {
                    _isOpen = true;
                    Done?.Invoke(reader.Sequence, reader.Body);
                }
            }
        }
        catch (WireFormatException)
        {
            // A malformed reply from a peer is treated as lost.
        }
    }

    /// <summary>Sends the last commands. The preceding sequence number opens the session.</summary>
    private void Send()
    {
        try
        {
            _id ??= SessionIds.Choose(clock.Now, random, _minSessionId);
        }
        catch (InvalidOperationException)
        {
            // No session ID is left, so clients cannot write either.
            return;
        }

        byte[][] bodies = _isOpen ? _commands : [[], .. _commands];
        var lowest = _sequence - bodies.Length + 1;
        var block = BatchWriter.Block(
            _id.Value, lowest, [.. bodies.Select((body, index) => (lowest + index, (ReadOnlyMemory<byte>)body))]);
        pass(new IncomingBatch(block, _id.Value, _sequence, ReadMode.Log, Origin.Of(gateway), 0));
    }
}
