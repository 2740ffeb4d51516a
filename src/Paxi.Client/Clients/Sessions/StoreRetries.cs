using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>
/// Handles the first use of a <see cref="StoreCommand"/>. A gateway of release 1f541300 refuses it until the voters
/// agree, so a refused command is queued again. If revisions are not enabled yet, it is parked until the client has
/// enabled them, and is then queued again. In both cases the first attempt certainly had no effect.
/// </summary>
internal sealed class StoreRetries(ClientSettings settings, IRequestSink sink, CommandLedger ledger, CommandQueue queue)
{
    /// <summary>
    /// Such a gateway waits briefly for the voters at each attempt, so all attempts give a voter several seconds.
    /// </summary>
    private const int MaxAttempts = 8;

    private static readonly Cause AwaitsRevisions =
        new(FailureKind.Unavailable, "it was waiting for revisions to be enabled");

    /// <summary>Commands that are in neither the queue nor the window. Cancelled ones stay until a sweep.</summary>
    private readonly List<PendingCommand> _parked = [];

    /// <summary>How many commands wait for revisions to be enabled.</summary>
    public int Parked => _parked.Count;

    public long EarliestDeadline() => _parked.Count == 0 ? long.MaxValue : _parked.Min(static one => one.Deadline);

    /// <summary>Completes or retries a store command that has left the window.</summary>
    public void OnResult(
        PendingCommand command, CommandStatus status, ReadOnlyMemory<byte> body, ClientReplies from, long now)
    {
        var reply = Replies.Of(command, status, body, from);
        var isRefusedByGateway = status == CommandStatus.Refused;

        // A write that is resent too close to its deadline would end with an unknown outcome.
        if (reply is not { Outcome: Outcome.Failed, Store: StoreRefusal { Fault: StoreFault.NotBegun } }
            || (isRefusedByGateway
                ? command.Deadline - now < settings.RetryInterval.Ticks
                : command.Command is BeginRevisions)
            || ++command.StoreRetryCount == MaxAttempts)
        {
            ledger.End(command, reply);
            return;
        }

        (command.Sequence, command.Request, command.SentAttempts) = (0, 0, 0);
        if (isRefusedByGateway)
        {
            queue.Enqueue(command);
        }
        else
        {
            (command.IsParked, command.LastError) = (true, AwaitsRevisions);
            _parked.Add(command);
            sink.BeginRevisions();
        }
    }

    /// <summary>Queues the parked commands again, or fails them if revisions could not be enabled.</summary>
    public void OnRevisionsReply(Reply reply)
    {
        foreach (var command in _parked.Where(static command => !command.HasEnded))
        {
            (command.IsParked, command.LastError) = (false, null);
            if (reply.Outcome == Outcome.Failed)
            {
                ledger.End(command, NotBegun(
                    reply.Store is null ? $"revisions could not be enabled: {reply.Error}" : reply.Error!));
            }
            else
            {
                queue.Enqueue(command);
            }
        }

        _parked.Clear();
    }

    /// <summary>Ends the parked commands whose deadline is at or before the given time.</summary>
    public void Expire(long time, Cause reason)
    {
        foreach (var command in _parked)
        {
            if (!command.HasEnded && command.Deadline <= time)
            {
                ledger.Abandon(command, reason);
            }
        }

        _parked.RemoveAll(static command => command.HasEnded);
    }

    private static Reply NotBegun(string error) =>
        Replies.Failed(error) with { Store = new StoreRefusal(StoreFault.NotBegun, 0) };
}
