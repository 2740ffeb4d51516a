using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Divergence;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// Finds the peers when their addresses change. It carries out the choices of <see cref="PeerAddresses"/> on
/// Akka.Remote: it moves addresses, probes candidates, and answers the processes that do not get a peer's traffic. Only
/// the links call it.
/// </summary>
internal sealed class PeerLocator
{
    private static readonly TimeSpan s_searchInterval = TimeSpan.FromSeconds(1);

    private readonly LocalReplica _local;
    private readonly ReplicaId _self;
    private readonly AkkaTransport _transport;
    private readonly IActorContext _context;
    private readonly ITimerScheduler _timers;
    private readonly ILoggingAdapter _log;
    private readonly Func<ReplicaId, IWireMessage[], EnvelopeStamp, Envelope?> _pack;
    private DivergenceGuard? _guard;
    private Epoch? _stored;
    private (ReplicaId Id, Address Address)[] _loggedDuplicates = [];

    /// <param name="context">The context of the links actor.</param>
    /// <param name="pack">Builds an envelope for a peer. It returns null if an injected fault drops it.</param>
    public PeerLocator(
        LocalReplica local, AkkaTransport transport, IActorContext context, ITimerScheduler timers,
        Func<ReplicaId, IWireMessage[], EnvelopeStamp, Envelope?> pack)
    {
        _local = local;
        _self = local.Self;
        _transport = transport;
        _context = context;
        _timers = timers;
        _log = context.GetLogger();
        _pack = pack;
        Addresses = new PeerAddresses(transport.Find, Move, id => _guard?.PositionOf(id));
    }

    public PeerAddresses Addresses { get; }

    private TimeSpan Now => _context.System.Clock().MonotonicClock;

    /// <summary>The address of an envelope's sender; null if it names none, or cannot be dialled.</summary>
    public static Address? AddressOf(IActorRef sender) => sender.Path.Address is { HasGlobalScope: true } address
        && !address.System.StartsWith(AliasedConnection.AliasPrefix, StringComparison.Ordinal) ? address : null;

    public void Start(DivergenceGuard guard, Epoch? stored, TimeSpan timeout)
    {
        _guard = guard;
        _stored = stored;
        Addresses.SetEpoch(stored, timeout, Now);
        if (!_timers.IsTimerActive(SearchDue.Instance))
        {
            _timers.StartPeriodicTimer(SearchDue.Instance, SearchDue.Instance, s_searchInterval);
        }
    }

    public void Receive(IPeerAddressMessage message)
    {
        switch (message)
        {
            case SearchDue:
                Search();
                break;
            case AddressSuggested suggested:
                Addresses.Suggest(suggested.Id, suggested.Address);
                break;
            case SecondProcessRefused refused:
                OnRefused(refused);
                break;
        }
    }

    public Address? Find(ReplicaId id) => _transport.Find(id);

    public bool HasAddress(ReplicaId id) => Find(id) is not null;

    /// <summary>Each second process with a peer's ID, as <c>ID=ADDRESS</c>.</summary>
    public string[] Duplicates() => [.. Addresses.Duplicates(Now).Select(static one => $"{one.Id}={one.Address}")];

    /// <summary>
    /// Returns whether the envelope goes on to the other checks. If it comes from a second process with a peer's ID,
    /// this method answers that process where necessary, and returns false.
    /// </summary>
    /// <param name="cluster">This replica's cluster ID; 0 for none.</param>
    public bool Admits(Envelope envelope, Address sender, EnvelopeStamp? stamp, ulong cluster)
    {
        // An envelope of another cluster must change no address, and is left to the later checks. A replica without a
        // cluster ID cannot recognize another cluster, so it considers only the addresses that were suggested.
        var (id, senderCluster) = (envelope.From, envelope.Cluster != 0 ? envelope.Cluster : stamp?.Cluster ?? 0);
        var mayBeForeign = cluster != 0
            ? senderCluster != 0 && senderCluster != cluster
            : !Addresses.AllOf(id).Contains(sender);
        if (_guard is null || id == _self || mayBeForeign)
        {
            return true;
        }

        if (stamp is not null && Addresses.JournalOf(id, stamp, envelope.Epoch, Now) is { } senderJournal)
        {
            ClusterIds.Find(_context.System)?.Processes.OnEnvelope(PeerInfo.NameOf(sender), senderJournal);
        }

        var origin = Addresses.Check(id, sender, stamp, envelope.Epoch, Now);
        if (origin != SenderProcess.Peer && stamp is not null && _guard.AnswerDuplicate(id, stamp, Now) is { } answer)
        {
            // A move that is announced invalidates the original, so it must wait while that still runs.
            if (stamp.IsOfMove && Addresses.IsJournalHeld(id, Now))
            {
                answer = answer with { Flags = answer.Flags | StampFlags.CannotStore };
            }

            // From the epoch, a replaced journal learns that it must stop serving, and a moving one learns the voters.
            var needsEpoch = origin == SenderProcess.Replaced || stamp.IsOfMove;
            IWireMessage[] messages = needsEpoch && _stored is not null ? [new EpochNotice(_self, _stored)] : [];
            if (stamp.Has(StampFlags.Asks) && _pack(id, messages, answer) is { } packed)
            {
                _transport.Send(sender, packed);
            }
        }

        return origin == SenderProcess.Peer;
    }

    private void OnRefused(SecondProcessRefused refused)
    {
        foreach (var id in _transport.ReplicasAt(refused.Name))
        {
            Addresses.NoteDuplicate(id, _transport.Find(id)!.WithHost(refused.Source), isCertain: true, Now);
        }
    }

    /// <summary>Probes the silent voters at all their addresses, and asks for further candidates.</summary>
    private void Search()
    {
        var silent = _local.Voters.Where(voter => voter != _self && Addresses.IsSilent(voter, Now)).ToList();
        if (silent.Count > 0)
        {
            silent.ForEach(Probe);
            _context.System.EventStream.Publish(new PeersMissing(_context.Self));
        }

        var duplicates = Addresses.Duplicates(Now).ToArray();
        foreach (var (id, address) in duplicates.Except(_loggedDuplicates))
        {
            _log.Warning(
                "{0} ignores a second process with the ID {1} at {2}. Stop it, and disable its service. "
                + "If it is the successor, stop the old process instead, and check DNS.",
                _self, id, address);
        }

        _loggedDuplicates = duplicates;
    }

    /// <summary>The envelopes have no epoch, so no receiver takes them as proof of a working link.</summary>
    private void Probe(ReplicaId id)
    {
        if (_pack(id, [], _guard!.Probe()) is { } envelope)
        {
            foreach (var address in Addresses.AllOf(id))
            {
                _transport.Send(address, envelope with { Epoch = 0, Settings = LevelFingerprint.Any });
            }
        }
    }

    private void Move(ReplicaId id, Address address)
    {
        if (_transport.Find(id) is { } previousAddress)
        {
            _log.Warning("{0} now sends to {1} at {2} instead of {3}.", _self, id, address, previousAddress);
        }
        else
        {
            _log.Info("{0} sends to {1} at {2}.", _self, id, address);
        }

        _transport.Move(id, address);
        _context.System.EventStream.Publish(new PeerMoved(id, address));
    }

    private sealed record SearchDue : IPeerAddressMessage
    {
        public static readonly SearchDue Instance = new();
    }
}

/// <summary>Published when the links have changed the address of a peer.</summary>
internal sealed record PeerMoved(ReplicaId Id, Address Address) : INoSerializationVerificationNeeded;

/// <summary>Published while a voter is silent. Subscribers answer with <see cref="AddressSuggested"/>.</summary>
internal sealed record PeersMissing(IActorRef Links) : INoSerializationVerificationNeeded;

/// <summary>Tells the links of a candidate for the address of a peer.</summary>
internal sealed record AddressSuggested(ReplicaId Id, Address Address) : IPeerAddressMessage;
