using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Telemetry;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// Delivers each accepted message to the role that its type is registered for. The protocol's roles get only messages
/// of their own epoch, so that they never count a vote that was cast under other quorums. The gateway and the epochs
/// actor get the messages of all epochs.
/// </summary>
/// <param name="dropped">Counts the commands that reach no gateway; null in a simulation.</param>
internal sealed class RoleRouter(
    LocalReplica local, LinkCounters counters, ITransport transport, RemoteRequests? dropped, ILoggingAdapter log)
{
    private const long MaxHeldBytes = 16 << 20;
    private const long MaxEarlyBytes = 4 << 20;

    private readonly Dictionary<Type, (IActorRef Role, bool AcceptsAnyEpoch)> _routes = [];

    /// <summary>The messages for the gateway that arrive between two epochs.</summary>
    private readonly HeldMessages _heldForGateway = new(MaxHeldBytes);

    /// <summary>The protocol's messages of an epoch that has not begun at this replica.</summary>
    private readonly HeldMessages _heldForLaterEpoch = new(MaxEarlyBytes);

    public void Deliver(Envelope envelope)
    {
        var isCurrentEpoch = local.Roles is not null && envelope.Epoch == local.Epoch;
        var holdsRequests = local.IsPaused || local.Objection is not null;
        foreach (var message in envelope.Messages)
        {
            if (holdsRequests && local.Registry.RoleOf(message.GetType()) == KernelRoles.Gateway)
            {
                ToGateway(message, ActorRefs.NoSender);
            }
            else if (FindRole(message.GetType(), isCurrentEpoch, out var isRegistered) is { } role)
            {
                role.Tell(message, ActorRefs.NoSender);
            }
            else if (isRegistered && !TryHold(message, envelope))
            {
                counters.Missed++;
            }
        }

        if (envelope.Epoch != local.Epoch && local.Epoch > 0 && envelope.Epoch > 0)
        {
            local.Epochs.Tell(new OtherEpoch(envelope.From, envelope.Epoch), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Passes a request to the gateway, or holds it for the gateway of the next epoch. The request is dropped if the
    /// replica may have diverged, if it has no roles, or if too much is held already. The client then retries.
    /// </summary>
    public void ToGateway(IWireMessage message, IActorRef? sender)
    {
        if (local.Objection is not null)
        {
            counters.Missed++;
            RecordDropped(message, sender, isRefused: false);
        }
        else if (local.Roles is not null)
        {
            local.Roles.Role(KernelRoles.Gateway).Tell(message, sender);
        }
        else if (local.AwaitsLift && message is ClientRequests requests && sender is not null)
        {
            // The wait may be long. A refusal lets the client try another replica at once, or report a missing quorum.
            var refusal = new ClientRefusal(requests.Session, requests.Request, RefusalReason.NoLeader, null);
            transport.Reply(sender, refusal);
            RecordDropped(message, sender, isRefused: true);
        }
        else if (!local.IsPaused || !_heldForGateway.TryAdd(new HeldMessage(message, sender, 0, 0)))
        {
            counters.Missed++;
            RecordDropped(message, sender, isRefused: false);
        }
    }

    /// <summary>Delivers the held messages to the roles that have just started.</summary>
    public void OnRolesAttached()
    {
        _routes.Clear();
        dropped?.Clear();
        while (_heldForGateway.Count > 0)
        {
            var held = _heldForGateway.Take();
            ToGateway(held.Message, held.Sender);
        }

        for (var left = _heldForLaterEpoch.Count; left > 0; left--)
        {
            var early = _heldForLaterEpoch.Take();
            if (early.Epoch > local.Epoch)
            {
                _heldForLaterEpoch.TryAdd(early);
            }
            else if (early.Epoch == local.Epoch && LevelFingerprint.Matches(local.Fingerprint, early.Settings)
                && FindRole(early.Message.GetType(), isCurrentEpoch: true, out _) is { } role)
            {
                role.Tell(early.Message, ActorRefs.NoSender);
            }
            else
            {
                counters.Missed++;
            }
        }
    }

    public void OnRolesDetached()
    {
        _heldForGateway.Clear();
        _routes.Clear();
        if (!local.IsPaused)
        {
            _heldForLaterEpoch.Clear();
        }
    }

    private void RecordDropped(IWireMessage message, IActorRef? sender, bool isRefused)
    {
        if (message is ClientRequests requests && sender is not null)
        {
            dropped?.Drop(requests, sender, isRefused);
        }
    }

    /// <summary>
    /// Holds a message of an epoch that is about to begin here. Its sender would retransmit it only after a timeout,
    /// and clients would wait meanwhile.
    /// </summary>
    private bool TryHold(IWireMessage message, Envelope envelope)
    {
        var isEarly = local.IsPaused
            ? envelope.Epoch >= local.Epoch
            : local.Roles is not null && envelope.Epoch > local.Epoch;
        return isEarly && _heldForLaterEpoch.TryAdd(new HeldMessage(message, null, envelope.Epoch, envelope.Settings));
    }

    /// <summary>Returns the role for a type, or null if that role is not running or must not get the message.</summary>
    private IActorRef? FindRole(Type type, bool isCurrentEpoch, out bool isRegistered)
    {
        isRegistered = true;
        if (_routes.TryGetValue(type, out var known))
        {
            return isCurrentEpoch || known.AcceptsAnyEpoch ? known.Role : null;
        }

        if (local.Registry.RoleOf(type) is not { } name)
        {
            log.Warning("{0} is not a registered message; it was refused", type.Name);
            counters.Refused++;
            isRegistered = false;
            return null;
        }

        if (name == KernelRoles.Epochs)
        {
            return local.Epochs;
        }

        if (local.Roles is null || (name == KernelRoles.Machine && local.Roles.MachineMonitor is null))
        {
            return null;
        }

        _routes[type] = (local.Roles.Role(name), name == KernelRoles.Gateway);
        return FindRole(type, isCurrentEpoch, out isRegistered);
    }
}
