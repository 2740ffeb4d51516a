using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Detector;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The log of epochs at one replica: acceptor and learner of it, and its proposer when it is asked to change the members; <see cref="EpochPrepare"/>'s file has the protocol.
/// </summary>
public sealed partial class EpochsActor : UntypedActor, IWithTimers
{
    private const string ProposeTimer = "propose";
    private const string DeadlineTimer = "deadline";

    private readonly ReplicaContext _context;
    private readonly EpochOptions _options;
    private readonly Func<ImmutableArray<ReplicaId>, QuorumSystem> _rules;
    private readonly ReplicaId _self;
    private readonly Random _random;
    private readonly EpochAcceptor _acceptor;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly PendingRemoval _removal = new();
    private Epoch _epoch;

    /// <summary>The newest that is on the disk.</summary>
    private Epoch? _kept;
    private QuorumSystem _majority;
    private Ballot _highest;
    private bool _isSynced;
    private EpochProposal? _proposal;
    private Change? _change;
    private bool _tellsAll;
    private long _refused;

    /// <param name="rules">The protocol's quorums for a set of voters.</param>
    public EpochsActor(ReplicaContext context, EpochOptions options, Func<ImmutableArray<ReplicaId>, QuorumSystem> rules)
    {
        (_context, _options, _rules, _self) = (context, options, rules, context.Self);
        _random = context.Random(KernelRoles.Epochs);
        _asks = new SentTimes(context.Random(LeaseTimer).NextInt64(1L << 48));
        _pulses = new SentTimes(context.Random("pulse").NextInt64(1L << 48));
        _first = context.FirstStart;
        _past = IsNew ? EpochJournal.FindPast(context.Store) : null;
        (_epoch, var vote) = EpochJournal.Read(context.Store, context.Epoch, isOpen: IsNew);
        _acceptor = new EpochAcceptor(_self, vote);
        _kept = IsNew ? null : _epoch;
        _holdsEpoch = !IsNew || EpochJournal.Find(context.Store) is not null;
        _asksForSeat = context.AsksForVote;
        _holdsBack = context.HoldsBack;
        _majority = _epoch.Majority();
        _highest = vote.Promised;
        // The first epoch is what the operator wrote down: nothing was decided before it.
        _isSynced = !IsNew && IsSyncedAtFirst(_epoch);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>During a repair the journal lacks what the roles may have reported as durable.</summary>
    private bool IsDurablySynced => _isSynced && !_context.UnderRepair.Value;

    public static Props Props(ReplicaContext context, EpochOptions options, Func<ImmutableArray<ReplicaId>, QuorumSystem> rules) =>
        Akka.Actor.Props.Create(() => new EpochsActor(context, options, rules));

    protected override void PreStart()
    {
        ForgetHeard();
        _newSince = _beatDueAt = Now;
        GrantAll();
        Timers.StartPeriodicTimer(BeatDue.Instance, BeatDue.Instance, _options.BeatInterval);
        if (_past is { Identity: { } lost })
        {
            DenyLost(_past, lost);
        }

        if (!IsNew && EpochJournal.Find(_context.Store) is null)
        {
            Persist(EpochJournal.Decided(_epoch), this);
        }

        NameJournal();
        if (_holdsBack)
        {
            AskAround();
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case BeatDue:
                OnBeatDue();
                break;
            case EpochBeat beat:
                OnBeat(beat);
                break;
            case EpochRepairing repairing:
                _peers.NoteRepairing(repairing.From);
                break;
            case EpochPulse pulse:
                OnPulse(pulse);
                break;
            case EpochNotice notice:
                Answered(notice);
                Learn(notice.From, notice.Epoch);
                break;
            case EpochIdentity identity:
                OnIdentity(identity);
                break;
            case JournalSummary summary:
                _rivals.Note(summary);
                break;
            case LeaseQuery query:
                OnLeaseQuery(query);
                break;
            case LeaseGrant grant:
                OnLeaseGrant(grant);
                break;
            case SeatRequest request:
                OnSeatRequest(request);
                break;
            case SeatRefusal refusal:
                OnSeatRefusal(refusal);
                break;
            case EpochPrepare prepare:
                OnPrepare(prepare);
                break;
            case EpochAccept accept:
                OnAccept(accept);
                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case EpochPromise promise when _proposal?.Promise(promise) == true:
                Broadcast(new EpochAccept(_self, _proposal.Ballot, _proposal.Value));
                break;
            case EpochAccepted accepted when _proposal?.Accepted(accepted) == true:
                OnDecided(_proposal.Value);
                break;
            case EpochPromise or EpochAccepted:
                break;
            case EpochReject reject:
                OnReject(reject);
                break;
            default:
                OnLocal(message);
                break;
        }
    }

    private void OnLocal(object message)
    {
        switch (message)
        {
            case Synced synced:
                OnSynced(synced.Number);
                break;
            case LeaseWanted wanted:
                OnLeaseWanted(wanted);
                break;
            case LeaseDue:
                AskForLease();
                break;
            case LeaseEnded:
                OnLeaseEnded();
                break;
            case OtherEpoch other:
                OnOther(other.Peer, other.Number);
                break;
            case Stranger stranger:
                OnStranger(stranger.Identity);
                break;
            case ChangeMembers change:
                OnChange(change);
                break;
            case ChangeEnded ended:
                OnRemovalEnded(ended);
                break;
            case ProposeDue:
                Timers.Cancel(ProposeTimer);
                Propose();
                break;
            case DeadlinePassed:
                OnDeadline();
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

    /// <summary>Told at once: the joint epoch waits for it, and the shorter that is, the fewer requests meet both changes.</summary>
    private void OnSynced(long number)
    {
        if (number == _epoch.Number && !_isSynced)
        {
            _isSynced = true;
            Beat(identifies: false);
        }

        GoOn();
    }

    // Acceptor.

    private void OnPrepare(EpochPrepare prepare)
    {
        if (MayVote(prepare.From, prepare.Number, prepare.Ballot))
        {
            SendWhenKept(prepare.From, _acceptor.Promise(prepare.Ballot));
        }
    }

    private void OnAccept(EpochAccept accept)
    {
        if (MayVote(accept.From, accept.Epoch.Number, accept.Ballot) && !IsDeferred(accept))
        {
            SendWhenKept(accept.From, _acceptor.Accept(accept));
        }
    }

    /// <summary>A ballot that is too low is told so.</summary>
    private bool MayVote(ReplicaId from, long number, Ballot ballot)
    {
        if (!IsNext(from, number, ballot))
        {
            return false;
        }

        if (_acceptor.Reject(ballot) is { } reject)
        {
            Send(from, reject);
            return false;
        }

        return true;
    }

    private void SendWhenKept(ReplicaId to, Wire.IWireMessage answer) => Persist(EpochJournal.Voted(_acceptor.Vote), (to, answer));

    /// <summary>Whether it is about the slot behind the newest epoch; whoever is behind is told, and whoever is ahead is asked.</summary>
    private bool IsNext(ReplicaId from, long number, Ballot ballot)
    {
        if (ballot.Owner != from || _majority.IndexOf(from) < 0 || ballot.Counter >= EpochOptions.LargestCounter)
        {
            _refused++;
            return false;
        }

        if (_first is { } first && (!first.Founds || !_options.MayBootstrap || _past is not null
            || !IsTimeToFound(FreshNewcomers())))
        {
            // Whatever this replica voted for with a journal that it lost, others know.
            if (_past is { } past && _peers.NumberOf(from) == 0)
            {
                // It would found another deployment.
                Send(from, new EpochNotice(_self, past));
            }

            _refused++;
            return false;
        }

        if (number != _acceptor.Vote.Number)
        {
            OnOther(from, number - 1);
            return false;
        }

        _highest = Ballot.Max(_highest, ballot);
        return true;
    }

    private void Persist(JournalWrite write, object token) => _context.Journal.Tell(new Persist([write], token), Self);

    private void OnPersisted(object token)
    {
        switch (token)
        {
            case (ReplicaId to, Wire.IWireMessage answer):
                Send(to, answer);
                break;
            case Epoch epoch:
                Activate(epoch);
                break;
            case JournalNamed:
                OnNamed();
                break;
        }
    }

    // Learner.

    private void Learn(ReplicaId from, Epoch epoch)
    {
        if (epoch.Number <= Number || !IsOurs(from, epoch))
        {
            return;
        }

        if (IsNew)
        {
            LearnAsNew(from, epoch);
        }
        else if (epoch.Members.Contains(_self) && !epoch.Seats(_self, _journal))
        {
            // Another journal has taken its place.
            _first = new FirstStart(Founds: false, Asks: _asksForSeat);
            ForgetStrangers();
            LearnAsNew(from, epoch);
        }
        else
        {
            Adopt(epoch);
        }
    }

    /// <summary>From now on this is the newest epoch here; the roles begin in it when it is on disk.</summary>
    private void Adopt(Epoch epoch)
    {
        if (IsNew)
        {
            ForgetStrangers();
        }

        (_epoch, _isSynced, _proposal) = (epoch, IsNew && IsSyncedAtFirst(epoch), null);
        (_first, _past, _denied, _holdsEpoch) = (null, null, IsIdle ? _denied : "", true);
        ForgetHeard();
        ForgetLeases();
        _acceptor.MoveBehind(epoch);
        _majority = epoch.Majority();
        (_highest, _tries) = (Ballot.Zero, 0);
        Timers.Cancel(ProposeTimer);
        Persist(EpochJournal.Decided(epoch), epoch);
    }

    private void Activate(Epoch epoch)
    {
        if (epoch != _epoch)
        {
            return;
        }

        var before = _kept;
        _kept = epoch;
        _log.Info("{0} begins at {1}", epoch, _self);
        _removal.Begin(before, epoch);
        if (before?.Members.Contains(_self) == true && !epoch.Members.Contains(_self))
        {
            // A node exits when its roles start without a vote.
            _removal.WhenConfirmed(() => StartRolesIn(epoch));
        }
        else
        {
            StartRolesIn(epoch);
        }

        if (_change is not null || _tellsAll)
        {
            // The driver tells all; whom that does not reach asks when it hears a beat of the epoch.
            Broadcast(new EpochNotice(_self, epoch));
            _tellsAll = false;
        }

        EndChangeIfDone();
        Beat();
        foreach (var removed in before?.Members.Except(epoch.Members).Where(other => other != _self) ?? [])
        {
            SendBeat(removed, identifies: false);
        }

        _removal.Check(_peers);
        GoOn();
    }

    private void StartRolesIn(Epoch epoch)
    {
        if (!IsIdle && epoch == _kept && epoch == _epoch)
        {
            Context.Parent.Tell(new EpochChanged(epoch, epoch.Quorums(_rules)), Self);
        }
    }

    /// <summary>Nothing was decided before the first epoch, so its voters have all there is.</summary>
    private bool IsSyncedAtFirst(Epoch epoch) => epoch.Number == 1 && epoch.Voters.Contains(_self);

    private void Broadcast(Wire.IWireMessage message)
    {
        foreach (var member in _epoch.Members)
        {
            Send(member, message);
        }
    }

    private void Send(ReplicaId to, Wire.IWireMessage message) => _context.Links.Send(to, message);

    private RoleStatus Status() => new(KernelRoles.Epochs,
    [
        new("epoch", Number.ToString(CultureInfo.InvariantCulture)),
        new("deployment", ShowIdentity()),
        new("joint", _epoch.IsJoint ? "yes" : "no"),
        new("voters", string.Join(' ', _epoch.Voters)),
        .. KeepsLineup ? (KeyValuePair<string, string>[])[new("take_part", string.Join(' ', Lineup.Members))] : [],
        new("synced", IsDurablySynced ? "yes" : "no"),
        new("heard", string.Join(' ', _epoch.Voters.Where(IsHeardLately))),
        new("missed", string.Join(' ', Missed())),
        new("refused", _refused.ToString(CultureInfo.InvariantCulture)),
    ]);
}
