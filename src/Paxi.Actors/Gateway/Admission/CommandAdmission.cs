using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The admission filter for a custom state machine. It refuses commands of the key-value store, commands that need a
/// newer version of the state machine than some voter runs, and commands for which a state without a total order has no
/// room. Only the gateway that the client contacted admits a version, so the outcome of each attempt is determined
/// once, however it is forwarded. The default health probe goes to <see cref="HealthProbes"/>.
/// </summary>
/// <param name="actor">The gateway's actor context.</param>
internal sealed class CommandAdmission(
    ReplicaContext context, IProtocol protocol, MachineMonitor monitor, RequestRouter router, IWithTimers gateway,
    IActorContext actor)
    : AdmissionFilter(router.Route, router.RefuseCommands, actor.System.Clock())
{
    /// <summary>Shorter than a client's retry interval, because a retry would make a refusal uncertain.</summary>
    private static readonly TimeSpan HoldTimeout = TimeSpan.FromMilliseconds(300);

    /// <summary>For this long after its start, a replica may simply not have heard from its peers yet.</summary>
    private static readonly TimeSpan StartupGrace = TimeSpan.FromSeconds(3);

    private readonly ImmutableArray<ReplicaId> _peers = context.Epoch.Members.Remove(context.Self);
    private readonly HealthProbes _probes = new(context, protocol, monitor, router);

    /// <summary>The blocks that wait for the peers to report their versions. Each has its own timer.</summary>
    private readonly BoundedQueue<IncomingBatch> _waiting = new(maxBytes: 16 << 20, maxAge: HoldTimeout);

    private bool AwaitsVersions => monitor.Age < StartupGrace && _peers.Any(peer => monitor.VersionOf(peer) is null);

    public override void Admit(IncomingBatch batch)
    {
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            if (IsRecognizedStoreCommand(reader.Body.Span))
            {
                Sort(batch, RouteByBytes, AdmitCustom);
                return;
            }
        }

        AdmitCustom(batch);
    }

    public override bool TryAnswerForOtherMachine(IncomingBatch batch, MachineKind machine)
    {
        if (machine != MachineKind.Store)
        {
            return false;
        }

        Sort(batch, RouteStoreCommand);
        return true;
    }

    public override void Receive(IAdmissionMessage message)
    {
        switch (message)
        {
            case RollCallAnswered:
                _probes.AnswerReady();
                break;
            case HoldExpired when _waiting.Count > 0:
                Sort(_waiting.Take());
                break;
            case LevelAgreementNote note:
                note.Answer(context, LevelAgreement.Withheld);
                break;
        }
    }

    public override void ThrowIfOutdated(Batch batch)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                monitor.Require("a command that was passed on", VersionStamp.VersionOf(reader.Body.Span));
            }
        }
    }

    protected override void AnswerHere(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> command) =>
        _probes.Start(batch, sequence);

    /// <summary>
    /// For blocks that state no <see cref="MachineKind"/>. In those, a basic command such as a set cannot be
    /// distinguished from a custom one.
    /// </summary>
    private static bool IsRecognizedStoreCommand(ReadOnlySpan<byte> body) =>
        StoreRequest.IsOne(body) || ClientProbes.IsHealth(body);

    private static Verdict RouteByBytes(ReadOnlyMemory<byte> body) =>
        IsRecognizedStoreCommand(body.Span) ? RouteStoreCommand(body) : new(Route.Pass, body);

    private static Verdict RouteStoreCommand(ReadOnlyMemory<byte> body) =>
        ClientProbes.IsHealth(body.Span)
            ? new(Route.AnswerHere, body)
            : new(Route.Refuse, StoreRequest.NoStore.ToArray(), CommandStatus.Invalid);

    /// <summary>
    /// Splits a body into the command and the value that a protocol has chosen for it, which is null if there is none.
    /// </summary>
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
            // The protocol or the state machine will refuse it.
        }

        return (body, null);
    }

    /// <summary>Handles a block that has no store commands.</summary>
    private void AdmitCustom(IncomingBatch batch)
    {
        if (batch.Hops > 0)
        {
            ThrowIfOutdated(batch);
        }

        if (PassesUnchanged(batch))
        {
            Pass(batch);
        }
        else if (batch.Hops == 0 && AwaitsVersions && !_waiting.IsFull)
        {
            var expired = new HoldExpired();
            _waiting.Add(batch, batch.Payload.Length, now: Time.MonotonicClock);
            gateway.Timers.StartSingleTimer(expired, expired, HoldTimeout);
        }
        else
        {
            Sort(batch);
        }
    }

    /// <summary>Whether the whole block passes unchanged.</summary>
    private bool PassesUnchanged(IncomingBatch batch)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (Classify(batch, Split(reader.Body).Command.Span) is not (1, null))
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

    /// <param name="room">The number of bytes by which the block may still grow.</param>
    private Verdict Stamp(IncomingBatch batch, ReadOnlyMemory<byte> body, ref int room)
    {
        var (command, given) = Split(body);
        var (stamp, refusal) = Classify(batch, command.Span);

        // The length prefix may grow by one byte too.
        if (refusal is null && stamp > 1 && (room -= VersionStamp.Length + 1) < 0)
        {
            refusal = $"with the versions of its commands the request has more than {BatchReader.MaxBlockBytes} bytes";
        }

        if (refusal is not null)
        {
            return new(Route.Refuse, Encoding.UTF8.GetBytes(refusal));
        }

        if (stamp <= 1)
        {
            return new(Route.Pass, body);
        }

        var stamped = VersionStamp.Put(stamp, command.Span);
        return new(Route.Pass, given is { } chosen ? Continuation.Join(chosen.Span, stamped) : stamped);
    }

    /// <returns>
    /// The version to prefix the command with (1 needs no <see cref="VersionStamp"/>), or the reason for refusing it.
    /// </returns>
    private (int Stamp, string? Refusal) Classify(IncomingBatch batch, ReadOnlySpan<byte> command)
    {
        var isPassedOn = batch.Hops > 0;
        if (command.IsEmpty || VersionStamp.IsOn(command))
        {
            return (1,
                command.IsEmpty || isPassedOn ? null : "the command begins with bytes that Paxi keeps for itself");
        }

        var needed = Math.Max(1, monitor.VersionOf(command, out var fault));
        if (fault is not null)
        {
            return (needed, $"version {monitor.Version} of the state machine on replica {context.Self} says: {fault}");
        }

        if (needed > monitor.Version)
        {
            return (needed, $"the command needs a later version of the state machine than {monitor.Version}, "
                + $"which replica {context.Self} has");
        }

        // The first gateway would have stamped the command if it knew that version.
        if (isPassedOn)
        {
            return (needed, needed > 1 ? DescribeLack(needed, batch.Origin.Gateway, "does not know it") : null);
        }

        return (needed, FindVoterWithoutVersion(needed) ?? monitor.WhyNoRoom(command));
    }

    private string? FindVoterWithoutVersion(int needed)
    {
        string? silent = null;
        foreach (var peer in needed <= monitor.InUse ? [] : _peers)
        {
            if (monitor.VersionOf(peer) is not { } version)
            {
                // A voter below the cluster's initial version stops when it receives the command.
                silent ??= needed <= context.Bootstrapped.Version ? null : DescribeLack(
                    needed, peer, "has not told its version: it is down or out of reach");
            }
            else if (version < needed)
            {
                return DescribeLack(needed, peer, $"has {version}");
            }
        }

        return silent;
    }

    private static string DescribeLack(int needed, ReplicaId replica, string what) =>
        $"the command needs version {needed} of the state machine, and replica {replica} {what}";

    /// <summary>
    /// The timer message of one waiting block. It is a class, not a record, so that each instance is a distinct timer
    /// key.
    /// </summary>
    private sealed class HoldExpired : IAdmissionMessage, INoSerializationVerificationNeeded;
}
