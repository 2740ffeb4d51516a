using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Remoting;

/// <summary>The access state and connection errors that a transport shares with its users. Thread-safe.</summary>
internal sealed class RemoteAccess(ActorSystem system) : IExtension
{
    /// <summary>The name of this port in the log and the metric of refusals.</summary>
    public const string Port = Refused.RemotePort;

    private static readonly TimeSpan Recent = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, SessionThrottle> _sessions = new(StringComparer.Ordinal);
    private volatile IStateMachine? _machine;
    private volatile ConnectionRejection? _rejection;
    private volatile Failure? _unreached;
    private bool _assignsSessions;

    public Refused Refused { get; } = new(
        Port, line => Logging.GetLogger(system, typeof(Refused)).Warning("{0}", line));

    /// <summary>The rules that the transport enforces. It is set when the transport is created.</summary>
    public AccessControl Control { get; set; } = new(AccessRules.Off, static _ => { }, static _ => { });

    /// <summary>Why the last outbound connection was rejected by either side, or null if it was not.</summary>
    public ConnectionRejection? Rejection
    {
        get => _rejection;
        set => _rejection = value;
    }

    /// <summary>
    /// Whether the system belongs to a standalone client, so that every peer that it dials is a replica that it needs.
    /// </summary>
    public bool IsClientAlone { get; set; }

    /// <summary>
    /// Which replica a standalone client recently failed to reach, and why. Null if it has been reached since.
    /// </summary>
    public string? Unreached =>
        IsClientAlone && _unreached is { } failure && system.Clock().MonotonicClock - failure.At < Recent
            ? failure.Line
            : null;

    public bool KnowsCommands => _machine is not null;

    public bool IsStore => _machine is IBuiltInStore;

    public bool IsCustom => KnowsCommands && !IsStore;

    /// <summary>Valid once it <see cref="KnowsCommands"/>.</summary>
    public bool HasTotalOrder { get; private set; }

    public static RemoteAccess Of(ActorSystem system) => system.WithExtension<RemoteAccess, Provider>();

    /// <summary>Null in a system with another transport.</summary>
    public static RemoteAccess? Find(ActorSystem system) => system.HasExtension<RemoteAccess>() ? Of(system) : null;

    /// <summary>
    /// Creates a state machine that only classifies commands as reads or writes. Call it before the replica's roles
    /// create theirs.
    /// </summary>
    /// <param name="assignsSessions">Whether the replica assigns session IDs, and so has no floor for them.</param>
    public static void Attach(ActorSystem system, Func<IStateMachine> machine, bool hasTotalOrder, bool assignsSessions)
    {
        if (Find(system) is not { } access)
        {
            return;
        }

        access._assignsSessions = assignsSessions;
        if (access.Control.IsOn)
        {
            access.HasTotalOrder = hasTotalOrder;
            access._machine = machine();
        }
    }

    /// <summary>Null unless this replica or a connected one has access control.</summary>
    public AccessStatus? CompareRules()
    {
        var peers = ClusterIds.Find(system)?.AccessHashes() ?? [];
        var same = peers.Count(hash => hash == Control.SecretHash);
        return Control.IsOn || peers.Length > 0
            ? new AccessStatus(Control.IsOn, same, peers.Length - same, Control.HasFailedReload)
            : null;
    }

    /// <inheritdoc cref="SessionThrottle.Admits"/>
    public bool AdmitsSession(Caller caller, ulong session) => !caller.HasKeyGrants
        || _sessions.GetOrAdd(caller.Name, static _ => new()).Admits(session, system.Clock().MonotonicClock);

    /// <summary>Whether the session ID is above the caller's <see cref="SessionCeiling"/>.</summary>
    public bool IsAboveCeiling(Caller caller, ulong session) => session > SessionIds.AssignedIdBit
        && !_assignsSessions && session > SessionCeiling.Of(caller, system.Scheduler.Now);

    /// <param name="fault">Why the attempt failed, or null if it succeeded.</param>
    public void NoteDialled(Address peer, string? fault) => _unreached = fault is not null
        ? new Failure(
            peer,
            system.Clock().MonotonicClock,
            FormattableString.Invariant($"{peer.Host}:{peer.Port} cannot be reached: {fault}"))
        : _unreached is { } other && other.Peer != peer ? other : null;

    /// <summary>Whether the command only reads. It requires <see cref="KnowsCommands"/>.</summary>
    public bool IsRead(ReadOnlyMemory<byte> command)
    {
        try
        {
            return Ask(command);
        }
        catch (Exception defect) when (defect is not OutOfMemoryException)
        {
            // A state machine must not throw here. If it does, the exception would end the process, because this is the
            // socket thread.
            return false;
        }
    }

    private bool Ask(ReadOnlyMemory<byte> command)
    {
        // A protocol strips the prefix of a continuation and executes a command that the state machine has not checked.
        if (Continuation.Begins(command.Span))
        {
            return false;
        }

        // A custom state machine does not know this read, which the gateway answers for it.
        if (ClientProbes.IsHealth(command.Span))
        {
            return true;
        }

        if (StoreRequest.IsOne(command.Span))
        {
            // Enabling revisions changes no key, and a reader's first scan needs it.
            var request = StoreRequest.CommandOf(command).Span;
            return StoreBodies.IsReadOnly(request) || StoreBodies.CodeOf(request) == StoreCode.Begin;
        }

        lock (_gate)
        {
            // Dynamo removes the siblings wrapper, and other protocols pass it to the state machine, so both forms must
            // be reads. The key-value store rejects the wrapper without effect.
            return SiblingsCodec.TrySplit(command, out var context, out var wrapped)
                ? context is null && !wrapped.IsEmpty && _machine!.IsReadOnly(wrapped.Span)
                    && (_machine is IBuiltInStore || _machine.IsReadOnly(command.Span))
                : _machine!.IsReadOnly(command.Span);
        }
    }

    private sealed record Failure(Address Peer, TimeSpan At, string Line);

    private sealed class Provider : ExtensionIdProvider<RemoteAccess>
    {
        public override RemoteAccess CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
