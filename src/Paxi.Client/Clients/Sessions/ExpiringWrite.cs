using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>
/// The commands that carry out a write with a <see cref="Put.TimeToLive"/>, because the store knows only leases. It
/// grants a lease, writes, and revokes the lease if nothing was written. Where each key has its own log, the grant is
/// refused and the write itself starts the lease.
/// </summary>
internal sealed class ExpiringWrite
{
    private readonly StoreOperation _write;
    private readonly TimeSpan _timeToLive;
    private readonly long _keyLease;
    private Step _step;

    private ExpiringWrite(StoreOperation write, TimeSpan timeToLive, long random)
    {
        (_write, _timeToLive, _keyLease) = (write, timeToLive, KeyLeases.NewId(timeToLive, random));
        _step = new Granting(new GrantLease(timeToLive) { Id = random });
    }

    /// <summary>The command to send now. Pass its reply to <see cref="OnReply"/>.</summary>
    public Command Next => _step.Command with { Timeout = _write.Timeout, HasPriority = _write.HasPriority };

    /// <summary>A command to send after the last reply, or null. The caller does not wait for it.</summary>
    public Command? Cleanup { get; private set; }

    /// <summary>Null if the command has no valid time to live. The encoder refuses an invalid one.</summary>
    public static ExpiringWrite? Of(Command command, Random random)
    {
        var timeToLive = TimeToLiveOf(command);
        var operations = (command as Conditional)?.Then;
        for (var index = 0; index < operations?.Count; index++)
        {
            var operationTtl = TimeToLiveOf(operations[index]);
            if (operationTtl is not null && operationTtl != (timeToLive ??= operationTtl))
            {
                return null;
            }
        }

        return timeToLive is { } time ? new ExpiringWrite((StoreOperation)command, time, random.NextInt64()) : null;
    }

    /// <returns>The reply for the caller, or null if there is a <see cref="Next"/> command.</returns>
    public Reply? OnReply(Reply reply)
    {
        switch (_step, reply)
        {
            case (Granting, { Store: LeaseResult { Id: var id } }):
                _step = new Writing(WithLease(put => put with { Lease = id }), id);
                return null;
            case (Granting, { Store: StoreRefusal { Fault: StoreFault.NoOrder } }):
                _step = new Writing(WithLease(put => KeyLeases.Starting(put, _keyLease)), Granted: null);
                return null;
            case (Granting, _):
                // The key was not written, and a lease without keys expires harmlessly.
                return reply with { Outcome = Outcome.Failed };
            case (Writing { Granted: { } unused },
                { Outcome: Outcome.Failed } or { Store: ConditionalResult { Succeeded: false } }):
                Cleanup = new RevokeLease(unused);
                return reply;
            case (Writing writing, { Store: PutResult result }):
                return reply with { Store = result with { GrantedLease = writing.Granted ?? _keyLease } };
            default:
                return reply;
        }
    }

    private static TimeSpan? TimeToLiveOf(Command command) =>
        command is Put { TimeToLive.Ticks: > 0, Lease: 0, KeepsLease: false } put ? put.TimeToLive : null;

    private StoreOperation WithLease(Func<Put, Put> attach)
    {
        return _write is Conditional conditional
            ? conditional with { Then = [.. conditional.Then.Select(Attach)] }
            : Attach(_write);

        StoreOperation Attach(StoreOperation operation) =>
            TimeToLiveOf(operation) == _timeToLive ? attach((Put)operation with { TimeToLive = null }) : operation;
    }

    private abstract record Step(StoreCommand Command);

    private sealed record Granting(StoreCommand Command) : Step(Command);

    private sealed record Writing(StoreCommand Command, long? Granted) : Step(Command);
}
