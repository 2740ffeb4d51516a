using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Rounds;

/// <summary>A command of a client, by itself.</summary>
/// <param name="Session">Whose; with the number it tells the command from every other one.</param>
/// <param name="Sequence">Its number in the session.</param>
/// <param name="Given">What a replica had given the client along with <see cref="CommandStatus.Continue"/>; empty when the command comes for the first time.</param>
/// <param name="Body">The command, without that.</param>
public readonly record struct ClientRequest(
    ulong Session, long Sequence, ReadOnlyMemory<byte> Given, ReadOnlyMemory<byte> Body);

/// <summary>
/// For a role that serves each command by itself, in any order: takes the batches of the gateway apart, bounds what is under way, and sends the answers of a turn together. There is no session table: whatever tells a repeated command
/// from a new one is the protocol's.
/// </summary>
/// <param name="context">Of the role.</param>
/// <param name="maxCommands">That may be under way; further ones are refused as overloaded.</param>
/// <param name="maxBytes">Of them together; one that is longer is taken when nothing else is under way.</param>
public sealed class RequestDesk(ReplicaContext context, int maxCommands, long maxBytes)
{
    private ResultBlocks? _results;
    private long _bytes;

    /// <summary>Commands that are under way.</summary>
    public int Open { get; private set; }

    /// <summary>The commands of a batch; none when there is no room for all. One that opens a session is answered here.</summary>
    /// <param name="isLate">Whether what is under way waits for too long already.</param>
    public IReadOnlyList<ClientRequest> Take(Batch batch, bool isLate = false)
    {
        ArgumentNullException.ThrowIfNull(batch);
        if (Open > 0 && (isLate || Open + batch.Count > maxCommands || _bytes + batch.Payload.Length > maxBytes))
        {
            context.Role(KernelRoles.Gateway)
                .Tell(new ProposalRefused(batch, RefusalReason.Overloaded, null), ActorRefs.NoSender);
            return [];
        }

        var requests = new List<ClientRequest>(batch.Count);
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                Take(new ClientRequest(reader.Session, reader.Sequence, default, reader.Body), requests);
            }
        }

        return requests;
    }

    /// <summary>How a command ended; <see cref="Send"/> follows.</summary>
    public void Answer(in ClientRequest request, CommandStatus status, ReadOnlySpan<byte> result)
    {
        Drop(request);
        _results ??= new ResultBlocks(64);
        _results.Begin(request.Session);
        _results.Add(request.Sequence, status, result);
    }

    /// <inheritdoc cref="Answer(in ClientRequest, CommandStatus, ReadOnlySpan{byte})"/>
    public void Answer(in ClientRequest request, CommandStatus status, string reason) =>
        Answer(request, status, Encoding.UTF8.GetBytes(reason));

    /// <summary>It is not answered: the client asks again.</summary>
    public void Drop(in ClientRequest request)
    {
        Open--;
        _bytes -= request.Body.Length;
    }

    /// <summary>At the end of a turn: the answers leave.</summary>
    public void Send()
    {
        if (_results is { } results)
        {
            _results = null;
            context.Role(KernelRoles.Gateway)
                .Tell(new Executed(0, Ballot.Zero, 0, results.ToBlocks()), ActorRefs.NoSender);
        }
    }

    private void Take(ClientRequest request, List<ClientRequest> requests)
    {
        try
        {
            if (Continuation.TrySplit(request.Body, out var given, out var command))
            {
                request = request with { Given = given, Body = command };
            }
        }
        catch (WireFormatException fault)
        {
            Count(request);
            Answer(request, CommandStatus.Invalid, fault.Message);
            return;
        }

        Count(request);
        if (request.Body.IsEmpty)
        {
            Answer(request, CommandStatus.Done, default(ReadOnlySpan<byte>));
            return;
        }

        requests.Add(request);
    }

    private void Count(in ClientRequest request)
    {
        Open++;
        _bytes += request.Body.Length;
    }
}
