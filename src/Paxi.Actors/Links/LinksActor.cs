using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Divergence;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StoreGates;
using Paxi.Actors.Wire;
using Paxi.Client.Hosting;

namespace Paxi.Actors.Links;

/// <summary>
/// The network facade of a replica, at <c>/user/links</c>. Outgoing: what the roles send while this actor is busy goes to each peer as one
/// <see cref="Envelope"/>; no timer, so a lone message leaves at once. Incoming: each message goes to the role its type is registered for. Faults are injected here,
/// so that they are the same live and simulated and never touch the heartbeats of the cluster.
/// </summary>
public sealed partial class LinksActor : UntypedActor, IWithTimers
{
    /// <summary>An envelope is cut when it would grow past this; a frame of Akka.Remote holds four times as much.</summary>
    public const int MaxEnvelopeBytes = FrameSize.EnvelopeBytes;

    /// <summary>Status key: the voters that are not connected or cannot vote; absent if there are none.</summary>
    internal const string Unavailable = HealthKeys.Unavailable;

    /// <summary>Status key: the voters that have sent a message recently. It is absent if there are none.</summary>
    internal const string Active = "active";

    /// <summary>Status key: the voters that this replica hears, including itself. Absent up to release 0.4.0.</summary>
    internal const string Hears = "hears";

    /// <summary>Status key: the voters that have different settings. It is absent if there are none.</summary>
    internal const string Mismatched = "mismatched";

    /// <summary>Status key: the settings in which one of those voters differs; absent if that is unknown.</summary>
    internal const string Difference = "difference";

    /// <summary>Status key: the voters that this replica must catch up with. It is absent if there are none.</summary>
    internal const string Behind = "behind";

    /// <summary>Status key: the voters whose first answer may still be on its way; absent if there are none.</summary>
    internal const string Awaited = "awaited";

    /// <summary>Status key: the <see cref="PeerLocator.Duplicates"/>. It is absent if there are none.</summary>
    internal const string Duplicates = "duplicates";

    private const int MaxPeers = 1024;

    /// <summary>Requests that wait between two epochs.</summary>
    private const long MaxHeldBytes = 16 << 20;

    /// <summary>Messages of an epoch that has not begun here.</summary>
    private const long MaxEarlyBytes = 4 << 20;

    private readonly ReplicaId _self;
    private readonly ITransport _transport;
    private readonly WireRegistry _registry;
    private readonly Random _random;

    /// <summary>Null in the simulator, where a replica ID is also the address.</summary>
    private readonly UnrelatedClusters? _unrelated;
    private readonly PeerLocator? _locator;
    private readonly Dictionary<ReplicaId, PeerLink> _byId = [];

    /// <summary>In the order of their ids.</summary>
    private readonly List<PeerLink> _links = [];
    private readonly Dictionary<Type, (IActorRef Role, bool IsKernel)> _routes = [];
    private readonly HeldMessages _held = new(MaxHeldBytes);
    private readonly HeldMessages _early = new(MaxEarlyBytes);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private AgreedSettings _settings;
    private LinkSaturation _saturation = new();
    private ReplicaContext? _roles;
    private Func<ReplicaId, TimeSpan>? _baseDelay;
    private DivergenceGuard? _guard;
    private PeerContacts? _contacts;
    private ImmutableArray<ReplicaId> _voters = [];
    private IActorRef _epochs = ActorRefs.Nobody;
    private ImmutableArray<ReplicaId> _members;
    private Epoch? _stored;
    private DeploymentIdentity? _identity;
    private ulong _start;
    private uint _fingerprint;
    private StoreMonitor? _store;
    private long _epoch;
    private ulong _cluster;
    private bool _isPaused;
    private bool _flushQueued;
    private long _envelopes;
    private long _requests;
    private long _refused;
    private long _missed;

    public LinksActor(ReplicaId self, AgreedSettings settings, ImmutableArray<ReplicaId> members, ITransport transport, WireRegistry registry, Random random)
    {
        _self = self;
        _settings = settings;
        _transport = transport;
        _registry = registry;
        _random = random;
        if (transport is AkkaTransport remote)
        {
            _unrelated = new UnrelatedClusters(self, remote, Remoting.ClusterIds.Find(Context.System));
            _locator = new PeerLocator(self, remote, Context, SealForOther);
        }

        SetMembers(members);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private bool HasRoles => _roles is not null || _isPaused;

    public static Props Props(
        ReplicaId self, AgreedSettings settings, ImmutableArray<ReplicaId> members, ITransport transport, WireRegistry registry, Random random) =>
        Akka.Actor.Props.Create(() => new LinksActor(self, settings, members, transport, registry, random));

    /// <summary>Lets the system's client use the cluster in which its replica has lost its journal.</summary>
    internal static void SetFormerCluster(ActorSystem system, ulong cluster) =>
        Remoting.ClusterIds.Find(system)?.SetFormer(cluster);

    protected override void PreStart()
    {
        if (_transport is AkkaTransport)
        {
            Context.System.EventStream.Subscribe(Self, typeof(ConnectionSaturated));
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Outbound outbound:
                Queue(outbound);
                break;
            case Flush:
                FlushAll();
                break;
            case Envelope envelope:
                Deliver(envelope);
                break;
            case ClientRequests requests:
                _requests++;
                ToGateway(requests, Sender);
                break;
            case Telemetry.CommandTraces traces:
                ToGateway(traces, Sender);
                break;
            case ConnectionSaturated connection when _transport is AkkaTransport remote:
                remote.ReplicasAt(connection.Peer).ToList().ForEach(ReportSaturated);
                break;
            case LinkSaturated saturated:
                ReportSaturated(saturated.Peer);
                break;
            case DelayedEnvelope delayed:
                _transport.Send(delayed.To, delayed.Envelope);
                break;
            case StartRoles start:
                (_start, _epoch, _fingerprint) = (start.Number, start.Epoch, start.Fingerprint);
                _settings = start.Settings ?? _settings;
                SetCluster(start.Cluster);
                SetMembers(start.Members);
                (_guard, _contacts, _voters) = (start.Guard, start.Contacts, start.Voters);
                (_stored, _identity) = (start.Stored, start.Stored?.Identity);
                _guard?.SetEpoch(start.Cluster, start.Voters, _identity is { } seats ? seats.JournalOf : null);
                AskForStampsSoon();
                StartLocator(start.AcceptsAnyJournal ? null : start.Stored);
                break;
            case SearchDue:
                _locator!.Search(_voters);
                break;
            case AddressSuggested suggested:
                _locator?.Addresses.Suggest(suggested.Id, suggested.Address);
                break;
            case MembersSeen seen:
                _locator?.Addresses.SetMembers(seen.Id, seen.Addresses);
                break;
            case StampsDue:
                AskForStamps();
                break;
            case KeepalivesDue:
                SendKeepalives(toAll: false);
                break;
            case AttachRoles attach:
                _store = attach.Context.StoreMonitor;
                Attach(attach.Context);
                StartKeepalives();
                break;
            case AttachEpochs attach:
                _epochs = attach.Epochs;
                break;
            case PeerSeen seen:
                AddPeer(seen.Id);
                break;
            case PauseRoles:
                _roles?.Role(KernelRoles.Gateway).Tell(GatewayActor.EpochEnds.Instance);
                // Among what is queued are the beats by which the next epoch comes.
                FlushAll();
                Detach();
                _isPaused = true;
                break;
            case DetachRoles:
                Detach();
                _early.Clear();
                break;
            case SetBaseDelay delay:
                _baseDelay = delay.ToPeer;
                break;
            case InjectFault inject:
                Inject(inject.Fault);
                break;
            case Telemetry.TrafficQuery:
                ReportTraffic();
                break;
            case Telemetry.LinkProbe probe:
                Carry(probe);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>A node that joins knows its cluster ID before it has an epoch.</summary>
    private void SetCluster(ulong cluster)
    {
        var ids = Remoting.ClusterIds.Find(Context.System);
        ids?.SetOwn(cluster);
        _cluster = ids is { IsNode: true } ? ids.Own : cluster;
    }

    /// <summary>Members are sent what is for all; peers that are none keep their links.</summary>
    private void SetMembers(ImmutableArray<ReplicaId> members)
    {
        _members = members;
        foreach (var member in members)
        {
            AddPeer(member);
        }
    }

    private void AddPeer(ReplicaId id)
    {
        if (id != _self && !_byId.ContainsKey(id) && _byId.Count < MaxPeers)
        {
            var link = new PeerLink(id);
            _byId.Add(id, link);
            _links.Insert(_links.Count(other => other.Peer.CompareTo(id) < 0), link);
        }
    }

    private void Queue(Outbound outbound)
    {
        if (outbound.Start is not 0 && outbound.Start != _start)
        {
            // Of roles that are being stopped: it would leave in the name of those that come after them.
            return;
        }

        PeerLink? link;
        if (outbound.To is { } to)
        {
            if (_byId.TryGetValue(to, out link))
            {
                Queue(link, outbound.Message);
            }
        }
        else
        {
            foreach (var member in _members)
            {
                if (_byId.TryGetValue(member, out link))
                {
                    Queue(link, outbound.Message);
                }
            }
        }

        if (!_flushQueued)
        {
            // Behind everything that is in the mailbox now, so all of it leaves together.
            _flushQueued = true;
            Self.Tell(Flush.Instance);
        }
    }

    private void Queue(PeerLink link, IWireMessage message)
    {
        var bytes = message.SizeHint;
        if (bytes >= LinkSaturation.LargeBytes
            && link.InTransit.Contains(message, bytes, _saturation, Context.System.Scheduler.MonotonicClock))
        {
            return;
        }

        if (link.QueuedBytes > 0 && link.QueuedBytes + bytes > MaxEnvelopeBytes)
        {
            Send(link, Context.System.Scheduler.MonotonicClock);
        }

        link.Enqueue(message);
    }

    private void FlushAll()
    {
        _flushQueued = false;
        var now = Context.System.Scheduler.MonotonicClock;
        foreach (var link in _links)
        {
            if (!link.IsEmpty)
            {
                Send(link, now);
            }
        }
    }

    private void AskForStampsSoon()
    {
        if (_guard is { HasQuestions: true } && !Timers.IsTimerActive(StampsDue.Instance))
        {
            Timers.StartSingleTimer(StampsDue.Instance, StampsDue.Instance, DivergenceGuard.Interval);
        }
    }

    private void AskForStamps()
    {
        var now = Context.System.Scheduler.MonotonicClock;
        foreach (var peer in _guard!.ToAsk.Where(_byId.ContainsKey).ToList())
        {
            Send(_byId[peer], now, _guard.StampFor(peer, now, isUrgent: true, asks: true));
        }

        AskForStampsSoon();
    }

    private void StartLocator(Epoch? stored)
    {
        if (_locator is not null && _guard is not null && _contacts is not null)
        {
            _locator.Start(_guard, stored, _contacts.Timeout);
            if (!Timers.IsTimerActive(SearchDue.Instance))
            {
                Timers.StartPeriodicTimer(SearchDue.Instance, SearchDue.Instance, PeerLocator.SearchInterval);
            }
        }
    }

    /// <summary>False if another process than the peer has sent the envelope.</summary>
    private bool PassesLocator(Envelope envelope, PeerLocator locator)
    {
        var (sender, link) = (PeerLocator.AddressOf(Sender), _byId.GetValueOrDefault(envelope.From));
        if (sender is null && (link is null || (link.HasStamps && envelope.Stamp.IsEmpty)))
        {
            return true;
        }

        var stamp = envelope.Stamp.IsEmpty ? null : Stamp.TryRead(envelope.Stamp);
        link?.HasStamps |= stamp is not null;
        var passes = locator.Admits(envelope, sender, stamp, _cluster);
        if (link is null && locator.Addresses.AllOf(envelope.From).Contains(sender))
        {
            // A new replica introduces itself.
            AddPeer(envelope.From);
        }

        return passes;
    }

    private void StartKeepalives()
    {
        if (_contacts is not null)
        {
            _contacts.Saturation = _saturation;
            Timers.StartPeriodicTimer(KeepalivesDue.Instance, KeepalivesDue.Instance, PeerContacts.CheckInterval);
            SendKeepalives(toAll: true);
        }
    }

    private void SendKeepalives(bool toAll)
    {
        if (!HasRoles || _contacts is null || _guard is null)
        {
            return;
        }

        var now = Context.System.Scheduler.MonotonicClock;
        foreach (var voter in _voters)
        {
            if (_byId.TryGetValue(voter, out var link) && (toAll || _contacts.NeedsKeepalive(voter, now)))
            {
                // A stamp that does not ask is due anyway, unless one has just left. An urgent one is much longer.
                var asks = toAll || !_voters.Contains(_self) || _contacts.NeedsAnswer(voter, now);
                if (_guard.StampFor(voter, now, isUrgent: asks, asks) is { } stamp)
                {
                    Send(link, now, stamp);
                }
            }
        }
    }

    /// <returns>True if the sender needs a stamp at once.</returns>
    private bool RecordContact(Envelope envelope, Stamp? stamp, TimeSpan now) =>
        _epoch > 0 && envelope.Epoch == _epoch && _contacts?.OnAccepted(envelope.From, stamp, now) == true;

    /// <summary>False if the sender's journal or log may have another history, or if its tags conflict.</summary>
    private bool PassesGuard(Envelope envelope, PeerLink link)
    {
        var now = Context.System.Scheduler.MonotonicClock;
        if (_guard is null || envelope.Stamp.IsEmpty)
        {
            var passes = link.TagConflict is null && _guard?.Accepts(link.Peer, now) != false;
            if (passes && RecordContact(envelope, stamp: null, now))
            {
                Send(link, now, _guard?.StampFor(link.Peer, now, isUrgent: true, asks: true));
            }

            return passes;
        }

        if (Stamp.TryRead(envelope.Stamp) is not { } stamp)
        {
            _refused++;
            return false;
        }

        RecordTags(stamp, link);
        if (link.TagConflict is not null)
        {
            _refused++;
            return false;
        }

        var (accepts, answers) = _guard.Check(link.Peer, stamp, now, hasNewerEpoch: envelope.Epoch > _stored?.Number);
        if ((accepts && RecordContact(envelope, stamp, now)) || answers)
        {
            Send(link, now, _guard.StampFor(link.Peer, now, isUrgent: true));
        }

        AskForStampsSoon();
        return accepts;
    }

    /// <summary>
    /// A peer's messages would be misread if a tag means another message there. The guard never hears such a peer. It
    /// stamps every envelope to a peer that it does not hear, so the peer finds the conflict too.
    /// </summary>
    private void RecordTags(Stamp stamp, PeerLink link)
    {
        var conflict = _registry.FindConflict(stamp.Tags);
        if (conflict is not null && link.TagConflict is null)
        {
            _log.Error(
                "Ignoring replica {0}, whose message tags conflict with this replica's: {1}. Keep the name and the "
                + "[MessageTag] of each existing message, or restart all replicas with the same build.",
                link.Peer, conflict);
        }

        link.TagConflict = conflict;
    }

    /// <summary>Only the receiver can measure that a link is saturated, so it tells the sender.</summary>
    private void ReportSaturated(ReplicaId peer)
    {
        if (_roles is not null && _byId.TryGetValue(peer, out var link))
        {
            RecordSaturated(peer, isInbound: true);
            Transmit(link, new OutgoingMessages(link.Bytes), Context.System.Scheduler.MonotonicClock, stamp: null);
        }
    }

    private void RecordSaturated(ReplicaId peer, bool isInbound)
    {
        _saturation.Record(peer, Context.System.Scheduler.MonotonicClock, isInbound);
        _roles?.Role(KernelRoles.Gateway).Tell(new LinkSaturated(peer), ActorRefs.NoSender);
    }

    private void Send(PeerLink link, TimeSpan now, Stamp? stamp = null)
    {
        var messages = link.TakeQueue();
        if (_unrelated is not null && _guard is not null && FindIdentity(messages) is not null)
        {
            stamp ??= _guard.StampFor(link.Peer, now, isUrgent: true)!;
            stamp = stamp with { Addresses = _unrelated.Addresses() };
        }

        Transmit(link, messages, now, stamp ?? _guard?.StampFor(link.Peer, now));
    }

    private Envelope Seal(IReadOnlyList<IWireMessage> messages, Stamp? stamp, bool namesSender)
    {
        if (stamp is not null && _registry.AnnouncedTags.Count > 0)
        {
            stamp = stamp with { Tags = _registry.AnnouncedTags };
        }

        var fingerprint = LevelFingerprint.Of(_fingerprint, _store?.Level ?? default, _epoch > 0 ? _cluster : 0);
        return new Envelope(_self, fingerprint, messages)
        {
            Epoch = _epoch,
            Count = messages as OutgoingMessages,
            Stamp = stamp?.ToBytes() ?? default,
            Sender = namesSender ? Self : null,
        };
    }

    private Envelope? SealForOther(ReplicaId id, IWireMessage[] messages, Stamp stamp) =>
        _byId.GetValueOrDefault(id)?.Loses(Context.System.Scheduler.MonotonicClock, _random) == true
            ? null
            : Seal(messages, stamp, namesSender: true);

    private void Transmit(PeerLink link, OutgoingMessages messages, TimeSpan now, Stamp? stamp)
    {
        if (stamp is not null && _contacts is not null)
        {
            stamp = _contacts.Complete(stamp, link.Peer, now, HasRoles);
        }

        // A sender costs time at both ends. Only the process that gets this replica's traffic can be connected.
        var envelope = Seal(messages, stamp, namesSender: _locator is not null
            && (stamp is not null || _contacts?.With(link.Peer, now) is not (null or ContactState.Connected)));
        _envelopes++;
        if (link.Loses(now, _random) || link.IsFull)
        {
            link.Dropped += envelope.Messages.Count;
            return;
        }

        link.InTransit.Add(messages, _saturation, now);
        var delay = DelayOf(link, now);
        if (delay > TimeSpan.Zero)
        {
            var delayed = new DelayedEnvelope(link.Peer, envelope);
            Timers.StartSingleTimer(delayed, delayed, delay);
        }
        else
        {
            _transport.Send(link.Peer, envelope);
        }
    }

    private TimeSpan DelayOf(PeerLink link, TimeSpan now) =>
        link.DelayAt(now) + (_baseDelay?.Invoke(link.Peer) ?? TimeSpan.Zero);

    private static EpochIdentity? FindIdentity(IReadOnlyList<IWireMessage> messages)
    {
        for (var index = 0; index < messages.Count; index++)
        {
            if (messages[index] is EpochIdentity identity)
            {
                return identity;
            }
        }

        return null;
    }

    private bool RefusesAsUnrelated(Envelope envelope, EpochIdentity sender)
    {
        if (_identity is null || sender.Deployment == _identity.Id
            || _unrelated?.IsUnrelated(envelope, _identity.Journals.Keys) != true)
        {
            return false;
        }

        _refused += envelope.Messages.Count;

        // Paxi's transport has already warned about a connection whose envelopes it marks.
        if (envelope.Cluster == 0 && sender.Deployment != 0)
        {
            WireExtension.Get(Context.System).Refusals.Report(
                $"replica {sender.From} of cluster {DeploymentIdentity.Show(sender.Deployment)}",
                $"this replica is in cluster {_identity}. Check the addresses in the other cluster's configuration");
        }

        return true;
    }

    /// <summary>
    /// The epochs actor compares cluster IDs as soon as the first epoch is decided, but the links learn that epoch only
    /// when it is durable. Until then, the configured voters stand for those that have joined.
    /// </summary>
    private bool IsUnrelatedToBootstrap(Envelope envelope) =>
        _epoch == 0 && _identity is null && _unrelated?.IsUnrelated(envelope, _members) == true;

    private void Deliver(Envelope envelope)
    {
        if (_locator is not null && !PassesLocator(envelope, _locator))
        {
            _missed += envelope.Messages.Count;
            return;
        }

        var identity = FindIdentity(envelope.Messages);
        if (identity is not null && RefusesAsUnrelated(envelope, identity))
        {
            return;
        }

        var isForeign = envelope.Cluster != 0 && _cluster != 0 && envelope.Cluster != _cluster;
        if (isForeign || !_byId.TryGetValue(envelope.From, out var link) || !HasOurSettings(envelope, link))
        {
            _refused += envelope.Messages.Count;
            if (envelope.From != _self && identity is not null && !IsUnrelatedToBootstrap(envelope))
            {
                if (envelope.Messages.OfType<JournalSummary>().FirstOrDefault() is { } summary)
                {
                    _epochs.Tell(summary, ActorRefs.NoSender);
                }

                // In an epoch of the same number and voters it is the deployment that differs, and the epochs can say which.
                // So they can of somebody whom the configuration does not list, and who has this replica among its own.
                _epochs.Tell(new PeerMismatch(identity), ActorRefs.NoSender);
            }

            return;
        }

        if (!PassesGuard(envelope, link))
        {
            _missed += envelope.Messages.Count;
            return;
        }

        if (envelope.ReportsSaturation)
        {
            RecordSaturated(link.Peer, isInbound: false);
        }

        var isOfEpoch = _roles is not null && envelope.Epoch == _epoch;
        var holdsRequests = _isPaused || _guard?.Objection is not null;
        foreach (var message in envelope.Messages)
        {
            if (holdsRequests && _registry.RoleOf(message.GetType()) == KernelRoles.Gateway)
            {
                ToGateway(message, ActorRefs.NoSender);
            }
            else if (Route(message.GetType(), isOfEpoch, out var isKnown) is { } role)
            {
                role.Tell(message, ActorRefs.NoSender);
            }
            else if (isKnown && !TryHold(message, envelope))
            {
                _missed++;
            }
        }

        if (envelope.Epoch != _epoch && _epoch > 0 && envelope.Epoch > 0)
        {
            _epochs.Tell(new OtherEpoch(envelope.From, envelope.Epoch), ActorRefs.NoSender);
        }
    }

    /// <summary>A replica that decides or executes by other rules is not heard at all; said once, and again when it has changed.</summary>
    private bool HasOurSettings(Envelope envelope, PeerLink link)
    {
        if (envelope.Epoch != _epoch || _fingerprint == LevelFingerprint.Any
            || LevelFingerprint.Matches(_fingerprint, envelope.Settings)
            || (_epoch == 0 && LevelFingerprint.Matches(LevelFingerprint.Any, envelope.Settings)))
        {
            // In another epoch there are other voters, so the fingerprints cannot be compared; of such an envelope only the epochs and the gateway take something. Neither relies on the
            // settings: epochs are decided by majorities, whatever the quorums of the protocol, and a gateway hands on commands and their results. Once both are in one epoch they compare.
            return true;
        }

        if (link.Mismatch is not { } mismatch || mismatch.Fingerprint != envelope.Settings)
        {
            link.Mismatch = mismatch = new SettingsMismatch(envelope.Settings);
            _log.Error(
                "Ignoring replica {0}, which has different settings or voters, or is in another cluster. "
                + "Every replica must have the same settings as this one: {1} voters={2}",
                envelope.From, _settings, string.Join(',', _members));
        }

        _contacts?.OnMismatch(link.Peer, Context.System.Scheduler.MonotonicClock);
        if (!envelope.Stamp.IsEmpty && Stamp.TryRead(envelope.Stamp) is { } stamp
            && stamp.Cluster == (_identity?.Id ?? 0))
        {
            ExchangeSettings(link, mismatch, stamp);
        }

        return false;
    }

    private void ExchangeSettings(PeerLink link, SettingsMismatch mismatch, Stamp received)
    {
        if (mismatch.TryCompare(_settings.All, received.Settings, link.Peer))
        {
            _log.Warning("Replicas {0} and {1} ignore each other, because {2}.", _self, link.Peer, mismatch.Difference);
        }

        var now = Context.System.Scheduler.MonotonicClock;
        if (mismatch.TryAnswer(now) && _guard?.StampFor(link.Peer, now, isUrgent: true) is { } stamp)
        {
            Send(link, now, stamp with { Settings = _settings.All });
        }
    }

    private IEnumerable<ReplicaId> MismatchedVoters(TimeSpan now) =>
        _voters.Where(voter => voter != _self && _contacts?.With(voter, now) == ContactState.Mismatched);

    /// <summary>Of an epoch that begins here soon. Who sent it would send it again only after a while, and meanwhile nobody is served.</summary>
    private bool TryHold(IWireMessage message, Envelope envelope)
    {
        var isEarly = _isPaused ? envelope.Epoch >= _epoch : _roles is not null && envelope.Epoch > _epoch;
        return isEarly && _early.TryAdd(new HeldMessage(message, null, envelope.Epoch, envelope.Settings));
    }

    /// <summary>The role that takes it; none when that is not there. The protocol's roles take nothing of another epoch.</summary>
    private IActorRef? Route(Type type, bool isOfEpoch, out bool isKnown)
    {
        isKnown = true;
        if (_routes.TryGetValue(type, out var known))
        {
            return isOfEpoch || known.IsKernel ? known.Role : null;
        }

        if (_registry.RoleOf(type) is not { } name)
        {
            _log.Warning("{0} is not a registered message; it was refused", type.Name);
            _refused++;
            isKnown = false;
            return null;
        }

        if (name == KernelRoles.Epochs)
        {
            return _epochs;
        }

        if (_roles is null || (name == KernelRoles.Machine && _roles.MachineMonitor is null))
        {
            return null;
        }

        _routes[type] = (_roles.Role(name), name == KernelRoles.Gateway);
        return Route(type, isOfEpoch, out isKnown);
    }

    /// <summary>Between two epochs it waits for the next gateway, in bounds; with no roles at all, or beyond the bounds, it is dropped, and the client asks again.</summary>
    private void ToGateway(IWireMessage message, IActorRef? sender)
    {
        if (_guard?.Objection is not null)
        {
            _missed++;
        }
        else if (_roles is not null)
        {
            _roles.Role(KernelRoles.Gateway).Tell(message, sender);
        }
        else if (!_isPaused || !_held.TryAdd(new HeldMessage(message, sender, 0, 0)))
        {
            _missed++;
        }
    }

    private void Attach(ReplicaContext roles)
    {
        (_roles, _saturation, _isPaused) = (roles, roles.Saturation, false);
        _routes.Clear();
        while (_held.Count > 0)
        {
            var held = _held.Take();
            ToGateway(held.Message, held.Sender);
        }

        for (var left = _early.Count; left > 0; left--)
        {
            var early = _early.Take();
            if (early.Epoch > _epoch)
            {
                _early.TryAdd(early);
            }
            else if (early.Epoch == _epoch && LevelFingerprint.Matches(_fingerprint, early.Settings)
                && Route(early.Message.GetType(), isOfEpoch: true, out _) is { } role)
            {
                role.Tell(early.Message, ActorRefs.NoSender);
            }
            else
            {
                _missed++;
            }
        }
    }

    private void Inject(Fault fault)
    {
        var now = Context.System.Scheduler.MonotonicClock;
        var to = fault switch
        {
            DropFault drop => drop.To,
            SlowFault slow => slow.To,
            FlakyFault flaky => flaky.To,
            _ => _self,
        };
        if (_byId.TryGetValue(to, out var link))
        {
            link.Inject(fault, now);
        }
    }

    private void Detach()
    {
        (_roles, _isPaused) = (null, false);
        _held.Clear();
        _routes.Clear();
        foreach (var link in _links)
        {
            // A replica that crashes takes with it what it had not sent yet.
            link.TakeQueue();
            link.InTransit.Clear();
        }
    }

    private IEnumerable<(string Key, IEnumerable<ReplicaId> Voters)> VoterLists(TimeSpan now)
    {
        IEnumerable<ReplicaId> unavailable = _guard?.Unavailable(now) ?? [];
        if (_contacts is { } contacts && _voters.Contains(_self))
        {
            var peers = _voters.Remove(_self);
            unavailable = unavailable
                .Union(peers.Where(peer => contacts.With(peer, now) != ContactState.Connected)).Order();
            yield return (Hears, _voters.Where(voter => voter == _self || contacts.Hears(voter, now)));
            yield return (Awaited, peers.Where(peer => contacts.With(peer, now) == ContactState.Awaited));
            yield return (Behind, peers.Where(peer => contacts.IsBehind(peer, now)));
        }

        yield return (Mismatched, MismatchedVoters(now));
        yield return (Active, _guard?.Active(now) ?? []);
        yield return (Unavailable, unavailable);
    }

    /// <summary>Refused is what no replica of these settings should send; missed is what came when the role for it was not there: before the start, or of another epoch.</summary>
    private RoleStatus Status() => new("links",
    [
        new("sent", _links.Sum(link => link.Sent).ToString(CultureInfo.InvariantCulture)),
        new("envelopes", _envelopes.ToString(CultureInfo.InvariantCulture)),
        new("requests", _requests.ToString(CultureInfo.InvariantCulture)),
        new("dropped", _links.Sum(link => link.Dropped).ToString(CultureInfo.InvariantCulture)),
        new("bytes", _links.Sum(link => link.Bytes.Sum).ToString(CultureInfo.InvariantCulture)),
        new("refused", (_refused + WireExtension.Get(Context.System).Refusals.Count).ToString(CultureInfo.InvariantCulture)),
        new("missed", _missed.ToString(CultureInfo.InvariantCulture)),
        .. _guard is { IsDiverged: true } ? (KeyValuePair<string, string>[])[new("diverged", "yes")] : [],
        .. _locator?.Duplicates() is [_, ..] duplicates
            ? (KeyValuePair<string, string>[])[new(Duplicates, string.Join(' ', duplicates))]
            : [],
        .. VoterLists(Context.System.Scheduler.MonotonicClock).Where(static list => list.Voters.Any())
            .Select(static list => KeyValuePair.Create(list.Key, string.Join(' ', list.Voters))),
        .. MismatchedVoters(Context.System.Scheduler.MonotonicClock).Select(voter => _byId[voter].Mismatch?.Difference)
            .OfType<string>().Take(1).Select(static text => KeyValuePair.Create(Difference, text)),
        .. _links.SelectMany(link => (IEnumerable<KeyValuePair<string, string>>)
        [
            new($"sent.{link.Peer}", link.Sent.ToString(CultureInfo.InvariantCulture)),
            new($"bytes.{link.Peer}", link.Bytes.Sum.ToString(CultureInfo.InvariantCulture)),
            new($"queued.{link.Peer}", link.Bytes.Queued.ToString(CultureInfo.InvariantCulture)),
        ]),
    ]);
}
