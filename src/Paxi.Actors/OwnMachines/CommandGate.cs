using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// The part of the gateway that keeps commands of the user's state machine out of the log: those of a version that some
/// voter lacks, and those for which a state without one order has no room. Only the gateway that the client asked lets a
/// version in, so what becomes of a copy is settled once, however it is passed on.
/// </summary>
/// <param name="pass">Takes what is let in.</param>
/// <param name="answer">Takes the refusals of a block.</param>
internal sealed class CommandGate(
    ReplicaContext context, MachineWatch watch, IWithTimers gateway,
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer)
{
    private const int MaxWaitingBytes = 16 << 20;

    /// <summary>For so long after its start a replica may just not have heard the others yet.</summary>
    private static readonly TimeSpan Young = TimeSpan.FromSeconds(3);

    /// <summary>Less than a client waits before it sends a second copy, which would make a refusal uncertain.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(300);

    private readonly ImmutableArray<ReplicaId> _peers = context.Epoch.Members.Remove(context.Self);
    private int _waitingBytes;

    /// <summary>A well-formed block of a client.</summary>
    public void Take(IncomingBatch batch)
    {
        if (batch.Hops > 0)
        {
            Meet(batch);
        }

        if (IsPlain(batch))
        {
            pass(batch);
        }
        else if (batch.Hops == 0 && watch.Age < Young && _waitingBytes < MaxWaitingBytes
            && _peers.Any(peer => watch.VersionOf(peer) is null))
        {
            var waited = new Waited(batch);
            _waitingBytes += batch.Payload.Length;
            gateway.Timers.StartSingleTimer(waited, waited, Patience);
        }
        else
        {
            Sort(batch);
        }
    }

    public void Take(Waited waited)
    {
        _waitingBytes -= waited.Batch.Payload.Length;
        Sort(waited.Batch);
    }

    /// <summary>Blocks that another gateway has let in.</summary>
    /// <exception cref="OutdatedMachineException">One has a command that is newer than this replica.</exception>
    public void Meet(Batch batch)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                watch.Require("a command that was passed on", VersionStamp.VersionOf(reader.Body.Span));
            }
        }
    }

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
        var kept = new List<(long Sequence, ReadOnlyMemory<byte> Body)>();
        var refusals = new ResultBlocks(1);
        var room = BatchReader.MaxBlockBytes - batch.Payload.Length;
        var reader = new BatchReader(batch);
        reader.NextBlock();
        refusals.Begin(reader.Session);
        while (reader.NextCommand())
        {
            var (command, given) = Split(reader.Body);
            var (stamp, refusal) = Judge(batch, command.Span);

            // Its length may take a byte more, too.
            if (refusal is null && stamp > 1 && (room -= VersionStamp.Length + 1) < 0)
            {
                refusal = $"with the versions of its commands the request has more than {BatchReader.MaxBlockBytes} bytes";
            }

            if (refusal is not null)
            {
                refusals.Add(reader.Sequence, CommandStatus.Refused, Encoding.UTF8.GetBytes(refusal));
            }
            else if (stamp > 1)
            {
                var stamped = VersionStamp.Put(stamp, command.Span);
                kept.Add((reader.Sequence, given is { } chosen ? Continuation.Join(chosen.Span, stamped) : stamped));
            }
            else
            {
                kept.Add((reader.Sequence, reader.Body));
            }
        }

        foreach (var block in refusals.ToBlocks())
        {
            answer(batch, block);
        }

        if (kept.Count > 0)
        {
            pass((IncomingBatch)batch.Part(BatchWriter.Block(reader.Session, reader.Lowest, kept)));
        }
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

    /// <summary>A class, not a record: as a timer's key each is itself.</summary>
    internal sealed class Waited(IncomingBatch batch) : INoSerializationVerificationNeeded
    {
        public IncomingBatch Batch => batch;
    }
}
