using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Maintains the log of epochs (membership configurations) at one replica. The file of <see cref="EpochPrepare"/>
/// describes the protocol.
/// </summary>
/// <remarks>The actor only dispatches messages. Its state is in the <see cref="EpochComponents"/>.</remarks>
internal sealed class EpochsActor : UntypedActor, IWithTimers
{
    private readonly ReplicaContext _context;
    private readonly EpochOptions _options;
    private readonly EpochComponents _parts;

    /// <param name="rules">The protocol's quorums for a set of voters.</param>
    public EpochsActor(
        ReplicaContext context, EpochOptions options, Func<ImmutableArray<ReplicaId>, QuorumSystem> rules)
    {
        (_context, _options) = (context, options);
        var host = new EpochHost(Context, this, context.Links, context.Journal);
        _parts = new EpochComponents(host, context, options, rules);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        ReplicaContext context, EpochOptions options, Func<ImmutableArray<ReplicaId>, QuorumSystem> rules) =>
        Akka.Actor.Props.Create(() => new EpochsActor(context, options, rules));

    protected override void PreStart()
    {
        _parts.Liveness.Start();
        _parts.Bootstrap.Start();
        _parts.Leases.Start(_parts.InSync.Current.Members);
        _parts.Heartbeats.Start();
        _parts.Replacement.ReportLostJournal();
        _parts.Learner.Start();
        _parts.Journal.Start(_context.Supported);
        if (_context.AsksForVote)
        {
            _parts.Replacement.BeginRequesting();
        }

        if (_context.HoldsBack)
        {
            _parts.Conflicts.SurveyBeforeServing();
        }
    }

    protected override void PostStop() => _parts.Changer.GiveUp($"replica {_context.Self} has stopped");

    protected override void OnReceive(object message)
    {
        if (message is IWireMessage fromPeer && TryHandlePeerMessage(fromPeer))
        {
            return;
        }

        switch (message)
        {
            case EpochHeartbeats.HeartbeatDue:
                OnInterval();
                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case Synced synced:
                _parts.Activator.OnSynced(synced.Number);
                _parts.Planner.Advance();
                break;
            case SyncAdvanced progress:
                _parts.Timeout.OnSyncAdvanced(progress.Replica);
                break;
            case EndSweep end:
                _parts.Sweep.OnRequest(end);
                _parts.Planner.Advance();
                break;
            case RaiseFloors floors:
                Sender.Tell(_parts.Floors.OnRequest(floors));
                _parts.Planner.Advance();
                break;
            case BootstrapRequest bootstrap:
                Sender.Tell(_parts.Bootstrap.OnRequest(bootstrap));
                _parts.Planner.Advance();
                break;
            case UploadPart part:
                _parts.Bootstrap.OnUpload(part, ReplyToSender());
                break;
            case FinishUpgrade:
                _parts.Upgrade.OnRequest(ReplyToSender());
                break;
            case LeaseWanted wanted:
                _parts.Leases.Acquire(wanted.Number, ReplyToSender());
                break;
            case ReadLeases.RenewalDue:
                _parts.Leases.Renew();
                break;
            case ReadLeases.LeaseExpired:
                _parts.Voter.OnLeaseExpired();
                break;
            case OtherEpoch other:
                _parts.Heartbeats.Reconcile(other.Peer, other.Number);
                break;
            case PeerMismatch peer:
                _parts.Conflicts.OnIdentity(peer.Identity);
                break;
            case ChangeMembers change:
                AdvanceIf(_parts.Changer.TryBegin(change, ReplyToSender()));
                break;
            case JoinRequest join:
                AdvanceIf(_parts.Joiners.OnRequest(join, ReplyToSender()));
                break;
            case ChangePlacement change:
                AdvanceIf(_parts.Changer.TryBegin(change, ReplyToSender()));
                break;
            case RemoveLostZone change:
                AdvanceIf(_parts.Changer.TryBegin(change, ReplyToSender()));
                break;
            case LossQuery query:
                Sender.Tell(_parts.Losses.Answer(query));
                break;
            case ChangeEnded outcome:
                _parts.Eviction.OnChangeEnded(outcome);
                break;
            case EpochProposer.ProposalDue:
                _parts.Planner.OnProposalDue();
                break;
            case MembershipChanger.ChangeTimedOut:
                AdvanceIf(_parts.Changer.OnTimer());
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            case RolesStarted:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private bool TryHandlePeerMessage(IWireMessage message)
    {
        switch (message)
        {
            case EpochHeartbeat heartbeat:
                OnHeartbeat(heartbeat);
                break;
            case EpochRepairing repairing:
                _parts.Peers.NoteRepairing(repairing.From);
                break;
            case HeartbeatEcho echo:
                _parts.Echoes.OnEcho(echo);
                break;
            case EpochNotice notice:
                _parts.Floors.OnNotice(notice);
                _parts.Replacement.OnNotice(notice);
                AdvanceIf(_parts.Changer.OnNotice(notice));
                _parts.Learner.Learn(notice.From, notice.Epoch);
                break;
            case EpochIdentity identity:
                OnIdentity(identity);
                break;
            case LevelSupported supported:
                _parts.Journals.Note(supported);
                break;
            case HistoryRequest request:
                _parts.Missed.OnRequest(request);
                break;
            case HistoryPage page:
                _parts.Missed.OnPage(page);
                break;
            case InitialPartRequest request:
                _parts.Fetch.OnRequest(request);
                break;
            case InitialPart part:
                _parts.Fetch.OnPart(part);
                break;
            case JournalSummary summary:
                _parts.Conflicts.OnSummary(summary);
                break;
            case LeaseQuery query:
                _parts.Voter.OnLeaseQuery(query);
                break;
            case LeaseGrant grant:
                _parts.Leases.OnGrant(grant);
                break;
            case AdmitJournal request:
                AdvanceIf(_parts.Replacement.OnRequest(request));
                break;
            case AdmissionRefusal refusal:
                _parts.Replacement.OnRefusal(refusal);
                break;
            case EpochPrepare prepare:
                _parts.Voter.OnPrepare(prepare);
                break;
            case EpochAccept accept:
                _parts.Voter.OnAccept(accept);
                break;
            case EpochPromise promise:
                _parts.Proposer.OnPromise(promise);
                break;
            case EpochAccepted accepted:
                if (_parts.Proposer.OnAccepted(accepted) is { } decided)
                {
                    _parts.Learner.OnDecided(decided);
                }

                break;
            case EpochReject reject:
                _parts.Proposer.OnReject(reject);
                break;
            default:
                return false;
        }

        return true;
    }

    private void OnInterval()
    {
        _parts.Liveness.OnInterval();
        _parts.Timeout.OnInterval();
        _parts.Heartbeats.OnInterval(isChanging: _parts.Changer.IsActive);
        _parts.Activator.QueryUnconfirmed();
        _parts.Missed.FetchToJoin();
        _parts.Fetch.OnInterval();
        _parts.Conflicts.QueryNeverJoined();
        _parts.Replacement.OnInterval();
        _parts.Conflicts.OnInterval();
        _parts.Upgrade.OnInterval();
        _parts.Lift.OnInterval();

        // A cluster that has stopped for a voter of another cluster must not get rid of that voter and resume.
        if (!_parts.Conflicts.IsSuspended && !_parts.Changer.IsActive)
        {
            _parts.Eviction.Check();
        }

        _parts.Planner.Advance();
    }

    private void OnHeartbeat(EpochHeartbeat heartbeat)
    {
        if (heartbeat.From == _context.Self)
        {
            return;
        }

        var now = Context.System.Clock().MonotonicClock;
        _parts.Peers.Note(heartbeat.From, heartbeat.Number, heartbeat.IsSynced, now);
        _parts.Removal.Check(_parts.Peers);
        _parts.Liveness.OnHeartbeat(heartbeat);
        _parts.Heartbeats.Reconcile(heartbeat.From, heartbeat.Number);
        _parts.Planner.Advance();
    }

    private void OnIdentity(EpochIdentity identity)
    {
        var isFirst = _parts.Journals.Note(identity);
        _parts.Conflicts.OnIdentity(identity);
        if (isFirst)
        {
            _parts.Bootstrap.OnFirstContact(identity.From);
        }

        _parts.Planner.Advance();
    }

    private void OnPersisted(object token)
    {
        switch (token)
        {
            case (ReplicaId to, IWireMessage answer):
                _context.Links.Send(to, answer);
                break;
            case Epoch epoch:
                AdvanceIf(_parts.Activator.TryActivate(epoch));
                break;
            case HistoryPage page when _parts.Missed.OnStored(page) is { } epoch:
                _parts.Learner.Learn(page.From, epoch);
                _parts.Activator.OnListsCopied();
                break;
            case StagedState.PartDurable part:
                part.Continue();
                break;
            case LocalJournal.IdStored:
                _parts.Journal.MarkDurable();
                _context.JournalIdentified?.Invoke(_parts.Journal.Id);
                _parts.Heartbeats.Broadcast(withIdentity: true);
                _parts.Planner.Advance();
                break;
        }
    }

    private void AdvanceIf(bool hasChanged)
    {
        if (hasChanged)
        {
            _parts.Planner.Advance();
        }
    }

    private Action<object> ReplyToSender()
    {
        var (sender, self) = (Sender, Self);
        return reply => sender.Tell(reply, self);
    }

    private RoleStatus Status()
    {
        var (state, epoch) = (_parts.State, _parts.State.Current);
        KeyValuePair<string, string>[] inSync =
            _options.HasInSyncSet ? [new(StatusKeys.InSync, string.Join(' ', _parts.InSync.Current.Members))] : [];
        KeyValuePair<string, string>[] level = _options.SupportedLevel == 0 || state.IsNew ? []
            : [new(StatusKeys.Level, epoch.Level.ToString(CultureInfo.InvariantCulture))];
        var absent = string.Join(' ', ForeignPeers.NeverJoined(epoch));
        KeyValuePair<string, string>[] neverJoined = absent.Length > 0 ? [new(StatusKeys.NeverJoined, absent)] : [];
        KeyValuePair<string, string>[] deferred =
            _parts.Joiners.Report is { } report ? [new(StatusKeys.DeferredJoins, report)] : [];
        return new(KernelRoles.Epochs,
        [
            new(StatusKeys.Epoch, state.Number.ToString(CultureInfo.InvariantCulture)),
            new(StatusKeys.ClusterId,
                epoch.Identity is { } cluster && !state.IsNew ? cluster.ToString() : StatusValues.None),
            new(StatusKeys.Joint, StatusValues.Of(epoch.IsJoint)),
            new(StatusKeys.Voters, string.Join(' ', epoch.Voters)),
            .. inSync,
            .. level,
            .. neverJoined,
            .. deferred,
            new(StatusKeys.Synced, StatusValues.Of(state.IsSynced)),
            new(StatusKeys.Heard, string.Join(' ', epoch.Voters.Where(_parts.Heartbeats.WasHeardRecently))),
            new("missed", string.Join(' ', _parts.Liveness.Unreachable())),
            new("refused", _parts.Voter.Refused.ToString(CultureInfo.InvariantCulture)),
        ]);
    }
}
