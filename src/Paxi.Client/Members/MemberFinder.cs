using System.Collections.Immutable;
using Akka.Actor;
using Akka.Remote;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Transport.Connections;

namespace Paxi.Client.Members;

/// <summary>
/// Finds the members of a client's cluster, and sends its parent a <see cref="MemberList"/> whenever they change.
/// <code>
///   Resolve    A handshake at a contact point gives the address that its replica announces.
///   Bypass     If the same process answers at that address, the client connects there. The contact point may be a
///              load balancer, which leads to another replica each time.
///   Describe   One replica returns its ClusterInfo. This is repeated, at the replica that the client uses.
///   Verify     A handshake at a voter's address checks its certificate, name and cluster ID, and is timed.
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

    /// <summary>Longer than the time for which Akka.Remote drops messages to a lost peer.</summary>
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(400);

    private readonly ContactRoutes _routes = ContactRoutes.Of(Context.System);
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
    /// For each contact point, an announced address that is not used until its bypass ends. A connection through a load
    /// balancer would reach another replica, and its failure would start the search again.
    /// </summary>
    private readonly Dictionary<Address, (Address Name, HandshakeAnswer Answer)> _pending = [];

    /// <summary>The replicas that are still to be asked in this refresh.</summary>
    private Queue<Address> _sources = new();

    /// <summary>The list last sent to the client. It is empty while the first commands wait for it.</summary>
    private ImmutableArray<Member> _listed;
    private int _failures;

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
            _routes.SetContacts(_contacts);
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
            case DisassociatedEvent closed:
                OnDisconnected(closed.RemoteAddress);
                break;
            case VerifyDue:
                Candidates.ToList().ForEach(Verify);
                break;
            case ResolveDue due:
                Resolve(due.Contact);
                break;
            case AdoptDue due when _pending.ContainsKey(due.Contact):
                Adopt(due.Contact);
                break;
            case StartupOver:
                _pending.Keys.ToList().ForEach(Adopt);
                break;
        }

        Publish(isOverdue: message is StartupOver);
        if (!IsDescribing && _sources.TryDequeue(out var source))
        {
            Run(Step.Describe, source, () => _probes.DescribeAsync(source, _table.Info?.Deployment), OnDescribed);
        }
    }

    private void Publish(bool isOverdue)
    {
        var members = _table.List();
        _routes.SetRoutes(_table.Routes);
        _pin.Replicas = [.. members.Select(static member => member.Address)];
        var isSearching = _sources.Count > 0 || _running.Count > 0;
        if (_listed.IsEmpty ? isOverdue || !isSearching : !members.SequenceEqual(_listed))
        {
            _listed = members;
            Context.Parent.Tell(new MemberList(members));
        }
    }

    private void OnRefresh(Address? inUse)
    {
        // The replica in use has a connection already, and is not cut off while it serves the client.
        List<Address> listed = [.. _table.List().Select(static member => member.Address)];
        _sources = new Queue<Address>(listed.OrderBy(address => address != inUse).Union(_table.ConfiguredNames));
        var isOutside = _options.LearnsMembers && !_isOnClusterNetwork;
        _contacts.Where(contact => isOutside || !listed.Contains(_table.NameAt(contact))).ToList().ForEach(Resolve);
    }

    private void OnDisconnected(Address address)
    {
        if (_unguarded.Remove(address))
        {
            _table.SetVerified(address, false);
            Timers.StartSingleTimer(nameof(VerifyDue), new VerifyDue(), ReconnectDelay);
        }

        foreach (var contact in _contacts.Where(one => _table.NameAt(one) == address && !Timers.IsTimerActive(one)))
        {
            Timers.StartSingleTimer(contact, new ResolveDue(contact), ReconnectDelay);
        }
    }

    private void Resolve(Address contact) => Run(
        Step.Resolve, contact, () => _probes.HandshakeAsync(contact, sendsToken: true),
        answer => OnResolved(contact, answer));

    private void OnResolved(Address contact, HandshakeAnswer? answer)
    {
        if (answer is null || MemberProbes.NameIn(answer, contact) is not { } name)
        {
            _table.OnSilent(contact);
            return;
        }

        _probes.Expect(name);
        _pending[contact] = (name, answer);
        if ((name.Host, name.Port) == (contact.Host, contact.Port))
        {
            Adopt(contact);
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
            Adopt(contact);
        }
    }

    private void Adopt(Address contact)
    {
        var (name, answer) = _pending[contact];
        _pending.Remove(contact);
        Timers.Cancel(new AdoptDue(contact));
        _table.SetName(contact, name);
        _table.AddRoundTrip(name, answer.RoundTrip);
        if (_table.Info is null && !answer.IsDenied && !_sources.Contains(name))
        {
            _sources.Enqueue(name);
        }
    }

    private void OnBypassed(Address name, HandshakeAnswer atContact, HandshakeAnswer? direct)
    {
        _pending.Keys.Where(contact => _pending[contact].Name == name).ToList().ForEach(Adopt);
        if (direct?.Uid == atContact.Uid)
        {
            Accept(name, direct);
            OnAnnouncedAddressReached();
        }
        else
        {
            _table.SetVerified(name, false);
        }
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
        // A removed replica no longer learns of changes, so the next one is asked too.
        var isCurrent = info is not null && _table.Learn(info) && info.HasVote(info.From);
        if (!isCurrent && _sources.Count > 0)
        {
            return;
        }

        _sources.Clear();
        _pin.Fallback = isCurrent ? [] : [.. _table.ConfiguredNames.Distinct()];
        _failures = isCurrent ? 0 : Math.Min(_failures + 1, MaxQuickRetries);
        RefreshAfter(_failures is 0 or MaxQuickRetries ? RefreshInterval : RetryInterval);
        Candidates.Union(_table.Unmeasured(MaxSamples)).ToList().ForEach(Verify);
    }

    private void Verify(Address address)
    {
        _probes.Expect(address);
        var isDirect = _routes.To(address) == address;
        Run(Step.Verify, address, () => _probes.VerifyAsync(address, _table.Info!.Deployment), answer =>
        {
            if (answer is null)
            {
                return;
            }

            if (isDirect)
            {
                Accept(address, answer);
            }

            _table.AddRoundTrip(address, answer.RoundTrip);
            if (_table.Unmeasured(FirstSamples).Contains(address))
            {
                Verify(address);
            }
        });
    }

    private void Accept(Address address, HandshakeAnswer answer)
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
        where T : class
    {
        if (_running.Add((step, address)))
        {
            _ = request().PipeTo(
                Self,
                success: result => new Completed((step, address), () => handle(result)),
                failure: _ => new Completed((step, address), () => handle(null)));
        }
    }

    /// <summary>The parent answers it with <see cref="Refresh"/>.</summary>
    internal sealed record RefreshDue : INoSerializationVerificationNeeded;

    /// <param name="InUse">The replica that the client sends its commands to.</param>
    internal sealed record Refresh(Address? InUse) : INoSerializationVerificationNeeded;

    private sealed record StartupOver : INoSerializationVerificationNeeded;

    private sealed record AdoptDue(Address Contact) : INoSerializationVerificationNeeded;

    private sealed record VerifyDue : INoSerializationVerificationNeeded;

    private sealed record ResolveDue(Address Contact) : INoSerializationVerificationNeeded;

    private sealed record Completed((Step, Address) Request, Action Continue) : INoSerializationVerificationNeeded;
}
