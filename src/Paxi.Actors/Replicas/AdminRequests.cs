using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using static Paxi.Actors.Replicas.ReplicaPhase;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Handles the administrative requests to a replica, none of which changes its phase. Most are forwarded to the
/// responsible child, or refused if that child is not running. Clients' commands do not pass through here.
/// </summary>
/// <param name="actor">The context of the replica actor.</param>
internal sealed class AdminRequests(
    ReplicaStart start, IActorContext actor, IActorRef links, ReplicaChildren children, GracefulShutdown orderlyStop)
{
    private const string NotRunning = "the replica is not running";

    /// <summary>Older requesters are forgotten. Most have their answer already, and any other times out.</summary>
    private const int MaxRequesters = 64;

    private readonly Func<MemberChangeAccess> _changes = MemberChanges.Follow(start.Settings, start.AccessControl);

    /// <summary>The last senders of a <see cref="RolesRequest"/> since the roles have started.</summary>
    /// <remarks>
    /// The references are weak, because a completed ask holds its answer, which may be a large page of keys.
    /// </remarks>
    private readonly Queue<WeakReference<IActorRef>> _requesters = new();

    private Address OwnAddress => ((ExtendedActorSystem)actor.System).Provider.DefaultAddress;

    public bool TryHandle(object message, ReplicaPhase phase, Epoch epoch)
    {
        var (roles, protocol) = (phase.RunningRoles, start.Protocol);
        switch (message)
        {
            case EpochRequest or PlacementRequest
                when phase is AwaitingLeases or RecordingMove or AwaitingVote or AwaitingLift:
                // The replica does not answer, because its epoch may not be the cluster's.
                break;
            case EpochRequest:
                actor.Sender.Tell(EpochView.Of(epoch));
                break;
            case PlacementRequest:
                actor.Sender.Tell(new PlacementAnswer(epoch)
                {
                    StoresFloors = protocol.Promises.ErasesKeys,
                    HasPlacementRules = protocol.Promises.PlacementRules,
                });
                break;
            case ChangeMembers or FinishUpgrade or ChangePlacement or RemoveLostZone or LossQuery:
                OnChangeRequest(message, phase, epoch);
                break;
            case BootstrapRequest { AsksForHistory: true }:
                actor.Sender.Tell(new BootstrapAnswer(BootstrapState.Described, $"the settings of {start.Self}")
                {
                    HistoryBytes = start.Settings.GetSize("store.history-bytes"),
                });
                break;
            case BootstrapRequest { Restores: true } when phase is ChangingEpoch:
                // A restore ends only when this founder has installed the keys.
                actor.Sender.Tell(new BootstrapAnswer(BootstrapState.Pending, $"{start.Self} is installing the keys"));
                break;
            case BootstrapRequest or UploadPart when phase is WithEpochs { Epochs: var epochs }:
                epochs.Forward(message);
                break;
            case BootstrapRequest or UploadPart:
                actor.Sender.Tell(new BootstrapAnswer(BootstrapState.Waiting, $"{NotRunning}: {phase.Reason}"));
                break;
            case RaiseFloors when !protocol.Promises.ErasesKeys:
                actor.Sender.Tell(ChangeEnded.Refused(epoch, $"{protocol.Name} has no floors; they need wpaxos"));
                break;
            case RaiseFloors:
                (phase as WithEpochs)?.Epochs.Forward(message);
                break;
            case OwnerQuery:
                ForwardOrAnswer(roles, message, KernelRoles.Gateway, new OwnerAnswer(null, Ballot.Zero));
                break;
            case ChangeQuota:
                ForwardOrAnswer(roles, message, KernelRoles.Gateway, new QuotaChanged(NotRunning));
                break;
            case TransferLeadership when !protocol.TransfersLeadership:
                actor.Sender.Tell(new TransferResult(TransferOutcome.NotSupported, null));
                break;
            case TransferLeadership:
                ForwardOrAnswer(
                    roles, message, protocol.ProposerRole, new TransferResult(TransferOutcome.NotLeader, null));
                break;
            case CheckpointRequest:
                ForwardOrAnswer(roles, message, protocol.CheckpointRole, message);
                break;
            case KeysQuery keys:
                ListKeys(keys, roles, epoch);
                break;
            case CompactJournal or JournalCompactor.SaveState or JournalCompactor.Sync:
                OnCompactionRequest(message, phase);
                break;
            case HandOver:
                orderlyStop.OnHandOver(actor.Sender, roles, isChangingEpoch: phase is ChangingEpoch);
                break;
            case HandedOver:
                orderlyStop.OnHandedOver();
                break;
            case GatewayActor.RedirectClients:
                orderlyStop.RedirectClients(roles);
                break;
            case InjectFault inject:
                links.Tell(inject);
                actor.Sender.Tell(new FaultInjected(inject.Fault));
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>
    /// Remembers the sender of a <see cref="RolesRequest"/>, which a restart of the roles would lose.
    /// </summary>
    public void RememberRequester()
    {
        _requesters.Enqueue(new(actor.Sender));
        if (_requesters.Count > MaxRequesters)
        {
            _requesters.Dequeue();
        }
    }

    /// <summary>Tells the recent requesters to ask again.</summary>
    public void OnRolesStarted()
    {
        while (_requesters.TryDequeue(out var sender))
        {
            if (sender.TryGetTarget(out var requester))
            {
                requester.Tell(RolesRestarted.Instance);
            }
        }
    }

    /// <param name="role">Null if the protocol has no role for this request.</param>
    /// <param name="answer">The answer if no such role is running.</param>
    private void ForwardOrAnswer(ReplicaContext? roles, object request, string? role, object answer)
    {
        if (role is not null && roles is not null)
        {
            roles.Role(role).Forward(request);
        }
        else
        {
            actor.Sender.Tell(answer);
        }
    }

    private void OnCompactionRequest(object request, ReplicaPhase phase)
    {
        switch (request)
        {
            case CompactJournal when children.Compactor is not null:
                children.Compactor.Forward(request);
                break;
            case CompactJournal:
                actor.Sender.Tell(new JournalCompacted(null));
                break;
            case JournalCompactor.SaveState save when phase.RunningRoles is { } roles:
                var checkpoint = new CheckpointRequest { Compacts = true, Erases = save.Erases };
                ForwardOrAnswer(roles, checkpoint, start.Protocol.CheckpointRole ?? roles.LogLearner, checkpoint);
                break;
            case JournalCompactor.Sync when phase is WithJournal { Journal: var journal }:
                journal.Forward(new Persist([], request));
                break;
            default:
                actor.Sender.Tell(new CheckpointFailed(NotRunning));
                break;
        }
    }

    private void OnChangeRequest(object change, ReplicaPhase phase, Epoch epoch)
    {
        var access = _changes();
        var isLocalOnly = change is not LossQuery && start.Access?.IsLocalOnly(Permissions.Members) == true;
        if (isLocalOnly && !MemberChangeAccess.Local.Permits(change, actor.Sender, OwnAddress))
        {
            Refuse(OpenAccess.Refusal);
        }
        else if (change is not LossQuery && !access.Permits(change, actor.Sender, OwnAddress))
        {
            Refuse(access.Refusal());
        }
        else if (phase is not WithEpochs { Epochs: var epochs } || phase is AwaitingVote or AwaitingLift)
        {
            Refuse(NotRunning);
        }
        else if (change is ChangePlacement && !start.Protocol.Promises.PlacementRules)
        {
            Refuse($"{start.Protocol.Name} has no placement rules; they need algorithm = wpaxos");
        }
        else if (change is RemoveLostZone or LossQuery && !start.Protocol.Promises.PlacementRules)
        {
            Refuse($"{start.Protocol.Name} cannot remove a zone with a loss; that needs algorithm = wpaxos");
        }
        else if (change is not FinishUpgrade && !start.Protocol.ChangesMembers)
        {
            Refuse($"{start.Protocol.Name} cannot change its members");
        }
        else if (change is ChangeMembers { Remove.Count: 0 } addition && IsFromOtherNode(actor.Sender))
        {
            // A joining replica asks from its own node. An operator's request comes through an endpoint of this one.
            epochs.Forward(new JoinRequest(addition.Add));
        }
        else
        {
            epochs.Forward(change);
        }

        void Refuse(string reason) => actor.Sender.Tell(new ChangeEnded(EpochView.Of(epoch), reason));
    }

    private bool IsFromOtherNode(IActorRef sender) =>
        sender.Path.Address is { HasGlobalScope: true } address && !address.Equals(OwnAddress);

    private void ListKeys(KeysQuery query, ReplicaContext? roles, Epoch epoch)
    {
        query.Epoch = epoch;
        if (start.Protocol.KeysRole is not { } role)
        {
            query.Refuse($"{start.Protocol.Name} lists no keys");
        }
        else if (roles is null)
        {
            query.Refuse(NotRunning);
        }
        else
        {
            query.AlsoAsk(roles.Role(role));
        }

        query.PassOn(actor.Sender);
    }
}
