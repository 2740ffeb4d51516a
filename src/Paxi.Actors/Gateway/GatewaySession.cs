using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StoreGates;

/// <summary>
/// The session in which a gateway proposes commands of its own, as a client would, so that no protocol need know of them.
/// What is lost, its sender makes anew. What meets a forgotten session goes again in a new one, so it must bear being done twice.
/// </summary>
/// <param name="gateway">Stands for the client; answers to it come to <see cref="Take"/>.</param>
/// <param name="pass">Takes a block on its way to the log.</param>
internal sealed class GatewaySession(IActorRef gateway, ITimeProvider clock, Random random, Action<IncomingBatch> pass)
{
    /// <summary>Where sessions come and go, the floor may rise again before the new one is opened.</summary>
    private const int MostRepeats = 3;

    private byte[] _command = [];
    private int _repeats;
    private ulong? _id;
    private ulong _floor;
    private long _sequence;
    private bool _isOpen;

    /// <summary>Is told the number and the result of each command that is done.</summary>
    public Action<long, ReadOnlyMemory<byte>>? Done { get; set; }

    /// <summary>What was proposed before may have no effect from now on.</summary>
    /// <returns>The command's number.</returns>
    public long Propose(byte[] command)
    {
        (_command, _repeats) = (command, 0);
        _sequence += _isOpen ? 1 : 2;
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
                    (_id, _floor, _isOpen) = (null, reader.Floor, false);
                    if (_repeats++ < MostRepeats)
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
            // Of a peer; as good as lost.
        }
    }

    /// <summary>The last command; the number before it opens the session.</summary>
    private void Send()
    {
        try
        {
            _id ??= SessionIds.Choose(clock.Now, random, _floor);
        }
        catch (InvalidOperationException)
        {
            // No client can write either.
            return;
        }

        var lowest = _isOpen ? _sequence : _sequence - 1;
        var block = BatchWriter.Block(_id.Value, lowest, _isOpen ? [(lowest, _command)] : [(lowest, default), (_sequence, _command)]);
        pass(new IncomingBatch(block, _id.Value, _sequence, ReadMode.Log, Origin.Of(gateway), 0));
    }
}
