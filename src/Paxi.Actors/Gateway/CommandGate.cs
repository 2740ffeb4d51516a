using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.StoreGates;
using Paxi.Actors.Wire;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// Keeps commands of the user's state machine out of the log: those of a version that some
/// voter lacks, and those for which a state without one order has no room. Only the gateway that the client asked lets a
/// version in, so what becomes of a copy is settled once, however it is passed on.
/// </summary>
/// <param name="actor">The gateway's.</param>
internal sealed class CommandGate(
    ReplicaContext context, MachineWatch watch, IWithTimers gateway, IActorContext actor,
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer)
    : Gate(pass, answer, actor.System.Scheduler)
{
    /// <summary>For so long after its start a replica may just not have heard the others yet.</summary>
    private static readonly TimeSpan Young = TimeSpan.FromSeconds(3);

    private readonly ImmutableArray<ReplicaId> _peers = context.Epoch.Members.Remove(context.Self);

    /// <summary>Tells a gateway that asks that there is no store here.</summary>
    private readonly VoterConsent _consent = new(context, actor.Self, agrees: false);

    public override void Take(IncomingBatch batch)
    {
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            if (StoreRequest.IsOne(reader.Body.Span))
            {
                Sort(batch, KeepStoreOut, TakeOwn);
                return;
            }
        }

        TakeOwn(batch);
    }

    public override void Take(IGateMessage message)
    {
        if (message is ConsentNote note)
        {
            _consent.Take(note);
        }
        else if (message is Waited && TakeWaiting(TimeSpan.MaxValue) is { } batch)
        {
            Sort(batch);
        }
    }

    /// <exception cref="OutdatedMachineException">One has a command that is newer than this replica.</exception>
    public override void Meet(Batch batch)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                watch.Require("a command that was passed on", VersionStamp.VersionOf(reader.Body.Span));
            }
        }
    }

    private static Verdict KeepStoreOut(ReadOnlyMemory<byte> body) =>
        StoreRequest.IsOne(body.Span) ? new(Way.Refuse, StoreRequest.NoStore.ToArray(), CommandStatus.Invalid) : new(Way.Pass, body);

    /// <summary>The command within a body, and what a protocol has chosen for it; null when it has not.</summary>
    private static (ReadOnlyMemory<byte> Command, ReadOnlyMemory<byte>? Given) Split(ReadOnlyMemory<byte> body)
    {
        try
        {
            if (Continuation.TrySplit(body, out var given, out var command))
            {
                return (command, given);
            }
        }
        catch (WireFormatException)
        {
            // For the protocol or the state machine to refuse.
        }

        return (body, null);
    }

    /// <summary>A block without commands of the store.</summary>
    private void TakeOwn(IncomingBatch batch)
    {
        if (batch.Hops > 0)
        {
            Meet(batch);
        }

        if (IsPlain(batch))
        {
            Pass(batch);
        }
        else if (batch.Hops == 0 && watch.Age < Young && HasRoom && _peers.Any(peer => watch.VersionOf(peer) is null))
        {
            var waited = new Waited();
            Hold(batch);
            gateway.Timers.StartSingleTimer(waited, waited, Patience);
        }
        else
        {
            Sort(batch);
        }
    }

    /// <summary>Whether all of it goes on as it is.</summary>
    private bool IsPlain(IncomingBatch batch)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (Judge(batch, Split(reader.Body).Command.Span) is not (1, null))
                {
                    return false;
                }
            }
        }

        return true;
    }

    private void Sort(IncomingBatch batch)
    {
        var room = BatchReader.MaxBlockBytes - batch.Payload.Length;
        Sort(batch, body => Stamp(batch, body, ref room));
    }

    /// <param name="room">Bytes by which the block may still grow.</param>
    private Verdict Stamp(IncomingBatch batch, ReadOnlyMemory<byte> body, ref int room)
    {
        var (command, given) = Split(body);
        var (stamp, refusal) = Judge(batch, command.Span);

        // Its length may take a byte more, too.
        if (refusal is null && stamp > 1 && (room -= VersionStamp.Length + 1) < 0)
        {
            refusal = $"with the versions of its commands the request has more than {BatchReader.MaxBlockBytes} bytes";
        }

        if (refusal is not null)
        {
            return new(Way.Refuse, Encoding.UTF8.GetBytes(refusal));
        }

        if (stamp <= 1)
        {
            return new(Way.Pass, body);
        }

        var stamped = VersionStamp.Put(stamp, command.Span);
        return new(Way.Pass, given is { } chosen ? Continuation.Join(chosen.Span, stamped) : stamped);
    }

    /// <returns>The version to stamp it with, 1 for none; or why it is refused.</returns>
    private (int Stamp, string? Refusal) Judge(IncomingBatch batch, ReadOnlySpan<byte> command)
    {
        var isPassedOn = batch.Hops > 0;
        if (command.IsEmpty || VersionStamp.IsOn(command))
        {
            return (1, command.IsEmpty || isPassedOn ? null : "the command begins with bytes that Paxi keeps for itself");
        }

        var needed = Math.Max(1, watch.VersionOf(command, out var fault));
        var refusal = fault is not null ? $"version {watch.Version} of the state machine on replica {context.Self} says: {fault}"
            : needed > watch.Version
                ? $"the command needs a later version of the state machine than {watch.Version}, which replica {context.Self} has"
            : isPassedOn ? needed > 1 ? Lacks(needed, batch.Origin.Gateway, "does not know it") : null
            : WhoLacks(needed) ?? watch.WhyNoRoom(command);
        return (needed, refusal);
    }

    private string? WhoLacks(int needed)
    {
        string? silent = null;
        foreach (var peer in needed <= watch.InUse ? [] : _peers)
        {
            if (watch.VersionOf(peer) is not { } version)
            {
                silent ??= Lacks(needed, peer, "has not told its version: it is down, out of reach, or runs an earlier Paxi");
            }
            else if (version < needed)
            {
                return Lacks(needed, peer, $"has {version}");
            }
        }

        return silent;
    }

    private static string Lacks(int needed, ReplicaId replica, string what) =>
        $"the command needs version {needed} of the state machine, and replica {replica} {what}";

    /// <summary>One for each block that waits. A class, not a record: as a timer's key each is itself.</summary>
    private sealed class Waited : IGateMessage, INoSerializationVerificationNeeded;
}
