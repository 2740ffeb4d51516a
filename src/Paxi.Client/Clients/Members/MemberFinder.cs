using System.Collections.Immutable;
using Akka.Actor;
using Akka.Remote;
using Paxi.Actors.Commands;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>
/// Finds the members of a client's cluster, and sends its parent a <see cref="MemberList"/> whenever they change. A
/// contact point is an address that the client was given. These are the steps:
/// <code>
///   Resolve    A handshake at a contact point gives the address that its replica announces.
///   Bypass     If the same process answers at that address, the client connects there. Otherwise it uses a
///              ContactChannel.
///   Describe   One replica returns its ClusterInfo. This is repeated, at the replica that the client uses.
///   Verify     A handshake at a voter's address checks its certificate, name and cluster ID, and is timed.
///   Ping       A request opens and times a channel. The contact point may be a load balancer, so the client opens
///              channels until it has one to each voter. The sessions then fail over as they do without a balancer.
/// </code>
/// A contact point that does not answer is listed as it is, so that commands fail with the transport's explanation.
/// </summary>
internal sealed class MemberFinder : UntypedActor, IWithTimers
{
    /// <summary>The number of round trips measured at the start. The first ones include JIT compilation.</summary>
    private const int FirstSamples = 3;

    /// <summary>Each refresh measures one more round trip, up to this number. Then the nearest zone is fixed.</summary>
    private const int MaxSamples = 8;

    /// <summary>How many refreshes in a row may fail before they are repeated at the usual interval.</summary>
    private const int MaxQuickRetries = 5;

    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>While a refresh is unanswered, how often the contact points are asked for new addresses.</summary>
    private static readonly TimeSpan OverdueInterval = TimeSpan.FromSeconds(2);

    /// <summary>Longer than the time for which Akka.Remote drops messages to a lost peer.</summary>
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(400);

    /// <summary>Applies while a failover may depend on a new channel.</summary>
    private static readonly TimeSpan MaxExplorationDelay = TimeSpan.FromSeconds(4);

    /// <summary>Applies while the client has another replica to fail over to.</summary>
    private static readonly TimeSpan MaxRelaxedExplorationDelay = TimeSpan.FromMinutes(1);

    private readonly ImmutableArray<Address> _contacts;
    private readonly MemberOptions _options;
    private readonly ClusterPin _pin;
    private readonly TimeSpan _startupLimit;
    private readonly MemberTable _table;
    private readonly MemberProbes _probes;

    /// <summary>The requests in flight. Each runs at most once for an address.</summary>
    private readonly HashSet<(Step Step, Address Address)> _running = [];

    /// <summary>Verified replicas whose cluster ID the transport does not check on a new connection.</summary>
    private readonly HashSet<Address> _unguarded = [];

    /// <summary>
    /// For each contact point, an announced address that is not used until its bypass ends. Commands would otherwise
    /// start on a channel, and be sent again when the client switches to the direct connection.
    /// </summary>
    private readonly Dictionary<Address, (Address Name, HandshakeAnswer Answer)> _pending = [];

    private readonly Dictionary<Address, ChannelConnection> _channels = [];

    /// <summary>The replicas that are still to be asked in this refresh.</summary>
    private Queue<Address> _replicasToAsk = new();

    /// <summary>The list last sent to the client. It is empty while the first commands wait for it.</summary>
    private ImmutableArray<Member> _listed;
    private ReadMode _readMode = ReadMode.Log;
    private int _failures;
    private TimeSpan _explorationDelay = ReconnectDelay;
    private byte _explorationTurn;

    /// <summary>
    /// Whether a replica has answered at its announced address. Behind a tunnel, those addresses are other machines.
    /// </summary>
    private bool _isOnClusterNetwork;

    /// <param name="configured">The addresses that the client was given.</param>
    /// <param name="options">How they are used.</param>
    /// <param name="pin">The cluster ID that the client expects.</param>
    /// <param name="startupLimit">How long silent addresses may delay the first list, or a new route.</param>
    public MemberFinder(
        ImmutableArray<Member> configured, MemberOptions options, ClusterPin pin, TimeSpan startupLimit)
    {
        (_options, _pin, _startupLimit) = (options, pin, startupLimit);
        _contacts = options.HasContactPoints ? [.. configured.Select(static one => one.Address)] : [];
        _listed = configured[0].HasId ? configured : [];
        _isOnClusterNetwork = !options.HasContactPoints;
        _table = new MemberTable(configured, options);
        _probes = new MemberProbes(Context.System, pin);
    }

    private enum Step
    {
        Resolve,
        Bypass,
        Describe,
        Verify,
        Ping,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsDescribing => _running.Any(static request => request.Step == Step.Describe);

    private IEnumerable<Address> Candidates =>
        _isOnClusterNetwork ? _table.Unverified.Except(_pending.Values.Select(static one => one.Name)) : [];

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        if (_options.HasContactPoints)
        {
            Context.System.EventStream.Subscribe(Self, typeof(ChannelConnection.Opened));
            Context.System.EventStream.Subscribe(Self, typeof(ChannelConnection.Closed));
            ContactRoutes.Of(Context.System).SetContacts(_contacts);
            Timers.StartSingleTimer(nameof(StartupOver), new StartupOver(), _startupLimit);
            _contacts.ToList().ForEach(Resolve);
        }

        // This timer starts last, so that the first refresh uses the addresses that the end of the startup adopts.
        RefreshAfter(RetryInterval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Completed completed:
                _running.Remove(completed.Request);
                completed.Continue();
                break;
            case RefreshDue:
                Context.Parent.Tell(message);
                return;
            case Refresh refresh:
                OnRefresh(refresh.InUse);
                break;
            case RefreshOverdue:
                ResolveIndirectContacts();
                break;
            case DisassociatedEvent closed:
                OnDisconnected(closed.RemoteAddress);
                break;
            case ChannelConnection.Opened opened:
                OnChannelOpened(opened.Connection, opened.Name);
                break;
            case ChannelConnection.Closed closed:
                OnChannelClosed(closed.Connection);
                break;
            case ExplorationDue:
                OpenMoreChannels();
                break;
            case VerifyDue:
                Candidates.ToList().ForEach(Verify);
                break;
            case ResolveDue due:
                Resolve(due.Contact);
                break;
            case AdoptDue due when _pending.ContainsKey(due.Contact):
                UseAnnouncedAddress(due.Contact);
                break;
            case StartupOver:
                _pending.Keys.ToList().ForEach(UseAnnouncedAddress);
                break;
        }

        PublishReadMode();
        Publish(isOverdue: message is StartupOver);
        if (!IsDescribing && _replicasToAsk.TryDequeue(out var source))
        {
            Describe(source, OnDescribed);
        }

        CloseSurplusChannels();
        if (!Timers.IsTimerActive(nameof(ExplorationDue)) && _table.ContactsToExplore.Any())
        {
            // Clients that stay in step would get the same replicas from a round-robin balancer each time.
            var delay = _explorationDelay * (1 - (Random.Shared.NextDouble() / 4));
            Timers.StartSingleTimer(nameof(ExplorationDue), new ExplorationDue(), delay);
        }
    }

    private void PublishReadMode()
    {
        // Only the application may accept stale reads, so a cluster's default of any is not adopted.
        var mode = _table.Info?.Settings.GetValueOrDefault("read") switch
        {
            "leader" => ReadMode.Leader,
            "quorum" => ReadMode.Quorum,
            _ => ReadMode.Log,
        };
        if (_options.LearnsReadMode && mode != _readMode)
        {
            _readMode = mode;
            Context.Parent.Tell(new LearnedReadMode(mode));
        }
    }

    private void Publish(bool isOverdue)
    {
        var members = _table.List();
        _pin.Replicas = [.. members.Select(static member => member.Address)];
        var isSearching = _replicasToAsk.Count > 0 || _running.Count > 0;
        if (_listed.IsEmpty ? isOverdue || !isSearching : !members.SequenceEqual(_listed))
        {
            _listed = members;
            ExploreSoon();
            Context.Parent.Tell(new MemberList(members));
        }
    }

    private void OnRefresh(Address? inUse)
    {
        // The replica in use has a connection already, and is not cut off while it serves the client.
        List<Address> listed = [.. _table.List().Select(static member => member.Address)];
        _replicasToAsk =
            new Queue<Address>(listed.OrderBy(address => address != inUse).Union(_table.ConfiguredAddresses));
        var isOutside = _options.LearnsMembers && !_isOnClusterNetwork;
        _contacts.Where(one => isOutside || !listed.Contains(_table.AddressOf(one))).ToList().ForEach(Resolve);

        // Before the first description, each resolved contact joins the queue, so the refresh would never end.
        if (_table.Info is not null)
        {
            Timers.StartPeriodicTimer(nameof(RefreshOverdue), new RefreshOverdue(), OverdueInterval);
        }

        if (_failures > 0)
        {
            ResolveIndirectContacts();
        }
    }

    /// <summary>All replicas may have restarted with new addresses, which only these contact points lead to.</summary>
    private void ResolveIndirectContacts() => _table.IndirectContacts.ToList().ForEach(Resolve);

    private void OnDisconnected(Address address)
    {
        var affected = _contacts.Where(contact => _table.AddressOf(contact) == address).ToList();
        if (_unguarded.Remove(address))
        {
            _table.SetVerified(address, false);
            Timers.StartSingleTimer(nameof(VerifyDue), new VerifyDue(), ReconnectDelay);
        }

        foreach (var contact in affected.Where(contact => !Timers.IsTimerActive(contact)))
        {
            Timers.StartSingleTimer(contact, new ResolveDue(contact), ReconnectDelay);
        }
    }

    private void OnChannelOpened(ChannelConnection connection, Address origin)
    {
        // A replica of another cluster may have the name of a voter. The transport closes its connection.
        if (_probes.IsForeign(connection.RemoteAddress))
        {
            return;
        }

        var contact = _contacts.FirstOrDefault(one => MemberTable.HaveSameEndpoint(one, connection.RemoteAddress));
        if (contact is not null && MemberProbes.NameIn(origin, contact) is { } name)
        {
            var channel = contact.WithSystem(connection.RemoteAddress.System);
            _channels[channel] = connection;
            _table.OnOpened(contact, channel, name);
        }
    }

    private void OnChannelClosed(ChannelConnection connection)
    {
        if (_channels.FirstOrDefault(pair => pair.Value == connection).Key is { } channel)
        {
            _channels.Remove(channel);
            _table.OnClosed(channel);
        }
    }

    private void CloseSurplusChannels()
    {
        foreach (var connection in _table.SurplusChannels.Where(IsIdle).Select(one => _channels[one]).ToList())
        {
            connection.End();
            OnChannelClosed(connection);
        }
    }

    private bool IsIdle(Address address) => !_running.Any(request => request.Address == address);

    /// <summary>It never gives up, because a balancer may offer another replica only after the first fails.</summary>
    private void OpenMoreChannels()
    {
        var limit = _listed.Length > 1 && _failures == 0 ? MaxRelaxedExplorationDelay : MaxExplorationDelay;
        _explorationDelay = 2 * _explorationDelay < limit ? 2 * _explorationDelay : limit;
        var turn = unchecked(_explorationTurn++);
        _table.ContactsToExplore.SelectMany(one => _table.FreeChannels(one, turn).Where(IsIdle).Take(1)).ToList()
            .ForEach(Verify);
    }

    private void ExploreSoon()
    {
        _explorationDelay = ReconnectDelay;
        Timers.Cancel(nameof(ExplorationDue));
    }

    private void Resolve(Address contact) => Run(
        Step.Resolve, contact, () => _probes.ResolveAsync(contact), answer => OnResolved(contact, answer));

    private void OnResolved(Address contact, HandshakeAnswer? answer)
    {
        if (answer is null || MemberProbes.NameIn(answer, contact) is not { } name)
        {
            _table.OnSilent(contact);
            return;
        }

        _probes.Expect(name);
        _pending[contact] = (name, answer);
        if (MemberTable.HaveSameEndpoint(name, contact))
        {
            UseAnnouncedAddress(contact);
            OnAnnouncedAddressReached();
        }
        else if (_options.LearnsMembers && !answer.IsDenied)
        {
            Run(Step.Bypass, name, () => _probes.HandshakeAsync(name, sendsToken: false),
                direct => OnBypassed(name, answer, direct));

            // Behind a tunnel, the announced address may be silent.
            var due = new AdoptDue(contact);
            if (!Timers.IsTimerActive(due))
            {
                Timers.StartSingleTimer(due, due, _startupLimit);
            }
        }
        else
        {
            UseAnnouncedAddress(contact);
        }
    }

    private void UseAnnouncedAddress(Address contact)
    {
        var (name, answer) = _pending[contact];
        _pending.Remove(contact);
        Timers.Cancel(new AdoptDue(contact));
        _table.SetName(contact, name);
        _table.AddRoundTrip(name, answer.RoundTrip);
        var source = _table.AddressOf(contact);
        if (_table.Info is null && !answer.IsDenied && !_replicasToAsk.Contains(source))
        {
            _replicasToAsk.Enqueue(source);
        }
        else if (_table.IsUnannounced(name) && !answer.IsDenied)
        {
            // It must not wait in the queue, where each outdated address takes a timeout.
            Describe(source, OnNewAddressDescribed);
        }
    }

    private void Describe(Address source, Action<ClusterInfo?> handle)
    {
        _probes.Expect(source);
        Run(Step.Describe, source, () => _probes.DescribeAsync(source, _table.Info?.Deployment), handle);
    }

    /// <summary>Only a success ends the refresh, because the replica may be one that was removed.</summary>
    private void OnNewAddressDescribed(ClusterInfo? info)
    {
        if (LearnFromVoter(info))
        {
            EndRefresh(isCurrent: true);
        }
    }

    /// <summary>Records a description, and returns whether it is current.</summary>
    private bool LearnFromVoter(ClusterInfo? info) => info is not null && _table.Learn(info) && info.HasVote(info.From);

    private void OnBypassed(Address name, HandshakeAnswer atContact, HandshakeAnswer? direct)
    {
        if (direct?.Uid == atContact.Uid)
        {
            MarkVerified(name, direct);
            OnAnnouncedAddressReached();
        }
        else
        {
            _table.SetVerified(name, false);
        }

        _pending.Keys.Where(contact => _pending[contact].Name == name).ToList().ForEach(UseAnnouncedAddress);
    }

    private void OnAnnouncedAddressReached()
    {
        if (!_isOnClusterNetwork)
        {
            _isOnClusterNetwork = true;
            Candidates.ToList().ForEach(Verify);
        }
    }

    private void OnDescribed(ClusterInfo? info)
    {
        if (info is null && _explorationDelay > MaxExplorationDelay)
        {
            ExploreSoon();
        }

        // A removed replica no longer learns of changes, so the next one is asked too.
        var isCurrent = LearnFromVoter(info);
        if (isCurrent || _replicasToAsk.Count == 0)
        {
            EndRefresh(isCurrent);
        }
    }

    private void EndRefresh(bool isCurrent)
    {
        _replicasToAsk.Clear();
        Timers.Cancel(nameof(RefreshOverdue));
        _pin.Fallback = isCurrent ? [] : [.. _table.ConfiguredAddresses.Distinct()];
        _failures = isCurrent ? 0 : Math.Min(_failures + 1, MaxQuickRetries);
        RefreshAfter(_failures is 0 or MaxQuickRetries ? RefreshInterval : RetryInterval);
        Candidates.Union(_table.Unmeasured(MaxSamples)).ToList().ForEach(Verify);
    }

    private void Verify(Address address)
    {
        _probes.Expect(address);
        if (ContactChannel.IsOne(address))
        {
            Run(Step.Ping, address, () => _probes.PingAsync(address), time => OnMeasured(address, time));
            return;
        }

        Run(Step.Verify, address, () => _probes.VerifyAsync(address, _table.Info!.Deployment), answer =>
        {
            if (answer is not null)
            {
                MarkVerified(address, answer);
                OnMeasured(address, answer.RoundTrip);
            }
        });
    }

    private void OnMeasured(Address address, TimeSpan? roundTrip)
    {
        if (roundTrip is null)
        {
            return;
        }

        _table.AddRoundTrip(address, roundTrip.Value);
        if (_table.Unmeasured(FirstSamples).Contains(address))
        {
            Verify(address);
        }
    }

    private void MarkVerified(Address address, HandshakeAnswer answer)
    {
        _table.SetVerified(address, true);
        if (answer.Ids.Cluster is 0 || _pin is { IsOpen: false, Id: 0 })
        {
            _unguarded.Add(address);
        }
    }

    private void RefreshAfter(TimeSpan delay) => Timers.StartSingleTimer(nameof(RefreshDue), new RefreshDue(), delay);

    /// <summary>Starts a request unless it is running. Its result is handled inside the actor.</summary>
    private void Run<T>(Step step, Address address, Func<Task<T?>> request, Action<T?> handle)
    {
        if (_running.Add((step, address)))
        {
            _ = request().PipeTo(
                Self,
                success: result => new Completed((step, address), () => handle(result)),
                failure: _ => new Completed((step, address), () => handle(default)));
        }
    }

    /// <summary>The parent answers it with <see cref="Refresh"/>.</summary>
    internal sealed record RefreshDue : INoSerializationVerificationNeeded;

    /// <param name="InUse">The replica that the client sends its commands to.</param>
    internal sealed record Refresh(Address? InUse) : INoSerializationVerificationNeeded;

    private sealed record RefreshOverdue : INoSerializationVerificationNeeded;

    private sealed record StartupOver : INoSerializationVerificationNeeded;

    private sealed record AdoptDue(Address Contact) : INoSerializationVerificationNeeded;

    private sealed record ExplorationDue : INoSerializationVerificationNeeded;

    private sealed record VerifyDue : INoSerializationVerificationNeeded;

    private sealed record ResolveDue(Address Contact) : INoSerializationVerificationNeeded;

    private sealed record Completed((Step, Address) Request, Action Continue) : INoSerializationVerificationNeeded;
}
