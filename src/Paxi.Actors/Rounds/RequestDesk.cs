using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Rounds;

/// <summary>A single client command.</summary>
/// <param name="Session">The session ID. Together with the sequence number, it identifies the command.</param>
/// <param name="Sequence">The sequence number within the session.</param>
/// <param name="Given">
/// The continuation token that the client received with <see cref="CommandStatus.Continue"/>; empty in the first
/// attempt.
/// </param>
/// <param name="Body">The command, without the token.</param>
public readonly record struct ClientRequest(
    ulong Session, long Sequence, ReadOnlyMemory<byte> Given, ReadOnlyMemory<byte> Body);

/// <summary>
/// Admission control and replies for a role that serves commands individually and in any order. It splits the gateway's
/// batches, limits the commands in progress, and batches the results. It has no session table, so the protocol must
/// detect repeated commands itself.
/// </summary>
/// <param name="maxCommands">The maximum number of commands in progress. More are refused as overloaded.</param>
/// <param name="maxBytes">Their maximum total size. A batch of any size fits while none is in progress.</param>
public sealed class RequestDesk(ReplicaContext context, int maxCommands, long maxBytes)
{
    private ResultBlocks? _results;
    private long _bytes;

    /// <summary>The number of commands in progress.</summary>
    public int Open { get; private set; }

    /// <summary>
    /// Admits a batch and returns its commands, or refuses all of them. Commands that open a session are answered here.
    /// </summary>
    /// <param name="isLate">Whether the commands in progress are overdue, so that new ones are refused.</param>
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

    /// <summary>Completes a command. The result is buffered until <see cref="Send"/>.</summary>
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

    /// <summary>Abandons a command without a result. The client retries it.</summary>
    public void Drop(in ClientRequest request)
    {
        Open--;
        _bytes -= request.Body.Length;
    }

    /// <summary>Sends the buffered results. Call it at the end of each message handler.</summary>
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
            CountAsOpen(request);
            Answer(request, CommandStatus.Invalid, fault.Message);
            return;
        }

        CountAsOpen(request);
        if (request.Body.IsEmpty)
        {
            Answer(request, CommandStatus.Done, default(ReadOnlySpan<byte>));
            return;
        }

        requests.Add(request);
    }

    private void CountAsOpen(in ClientRequest request)
    {
        Open++;
        _bytes += request.Body.Length;
    }
}
