using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Discovery;

/// <summary>
/// Requests the bootstrap configuration (<see cref="ClusterInfo"/>). It tries the addresses in order, starting the next
/// one as soon as the earlier ones have failed or are slow. A client or a new node prefers a ready replica to one that
/// may run on an old machine. A restarted node does not ask for readiness, because the others may need its vote.
/// </summary>
/// <param name="option">The option that gave the addresses, for messages.</param>
/// <param name="contacts">At least one.</param>
/// <param name="timeout">The timeout for all addresses together.</param>
/// <param name="own">The token and the certificates for the requests.</param>
internal sealed class DiscoveryClient(
    string option, ImmutableArray<Contact> contacts, TimeSpan timeout, MachineSettings own)
{
    /// <summary>Marks the response of a node that has not started its replica. The body says why.</summary>
    public const string WaitingHeader = "Paxi-Waiting";

    private const int MaxReasonLength = 2000;

    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Requests are repeated after this time, because Akka.Remote loses messages while a connection fails.
    /// </summary>
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(3);

    private static readonly Answer NotANode = new(
        null, "the server there is not a Paxi node, or this is a node's etcd port", IsFinal: true);
    private static readonly Answer Starting = new(null, "the replica there has not started yet");
    private static readonly Answer NotAServer = new(
        null, "the replica there is embedded in an application, and this needs a paxi server", IsFinal: true);

    /// <summary>One for each replica, because a system sends its token only to the addresses in its settings.</summary>
    private readonly ConcurrentDictionary<(Contact There, string Here), Lazy<ActorSystem>> _systems = new();

    /// <summary>Whether a replica that is down, or knows no epoch yet, is retried until the timeout.</summary>
    public bool Waits { get; init; }

    /// <summary>Any other answer is used only if no address gives such a one in time.</summary>
    public Func<ClusterInfo, bool> Prefers { get; init; } = static _ => true;

    /// <summary>Sent before each request over Akka.Remote; null for none.</summary>
    public IdClaim? Claim { get; init; }

    /// <summary>One client for each of the addresses.</summary>
    public IEnumerable<DiscoveryClient> ForEachAddress() =>
        contacts.Select(contact => new DiscoveryClient(option, [contact], timeout, own));

    /// <summary>The credentials of the requests. A client continues with the same ones.</summary>
    public MachineSettings Own => own;

    /// <returns>The answer, and its name for messages.</returns>
    /// <exception cref="NoAnswerException">No replica answered, but one may do so later.</exception>
    /// <exception cref="ConfigurationException">No address belongs to a node that provides a configuration.</exception>
    public async Task<(ClusterInfo ClusterInfo, string Source)> AskAsync(CancellationToken cancellation)
    {
        var (answer, source) = await AskAllAsync(null, cancellation);
        return (answer.ClusterInfo!, source);
    }

    /// <summary>The same for a client, which can also use a forwarded port or an embedded replica.</summary>
    /// <returns>Behind a forwarded port, the answer lists only that port.</returns>
    public async Task<(ClusterInfo ClusterInfo, string Source, bool IsForwarded, LoopbackRoute? Route)>
        AskAsClientAsync(CancellationToken cancellation)
    {
        var (answer, source) = await AskAllAsync(new ForwardedPorts(), cancellation);
        var info = answer.ClusterInfo!;
        var route = answer.OtherContact is { } contact && info.Find(info.From) is { } replica
            ? LoopbackRoute.Find(replica, contact)
            : null;
        return answer.ForwardedPort is { } port
            ? (info with { Replicas = [new ReplicaAddress(info.From, port, null)] },
                $"the forwarded port {port.Host}:{port.Port}", true, route)
            : (info, source, false, route);
    }

    /// <summary>Asks each address once. The connections stay open until <see cref="CloseAsync"/>.</summary>
    /// <exception cref="DeniedException">No cluster was found, and a node denies this caller.</exception>
    /// <exception cref="ConfigurationException">No address belongs to a node that provides a configuration.</exception>
    public async Task<SeedAnswer[]> AskEachAsync(CancellationToken cancellation)
    {
        // Each address that a node has advertised leaves a system behind.
        if (_systems.Count > 2 * contacts.Length)
        {
            await CloseAsync();
        }

        var results = await Task.WhenAll(contacts.Select(contact => AskSeedAsync(contact, cancellation)));
        var answers = Array.ConvertAll(results, static result => result.Seed);
        var open = Array.FindAll(results, static result => result.Seed.State != SeedState.Down);
        if (open.Length == 0 || SeedAnswer.Newest(answers) is not null)
        {
            return answers;
        }

        var line = $"{option} {string.Join("; ", open.Select(static result => result.Seed))}";
        if (open.Any(static result => result.Said is { IsDenied: true }))
        {
            throw new DeniedException(line);
        }

        return open.All(static result => result.Said is { IsFinal: true })
            ? throw new ConfigurationException(line)
            : answers;
    }

    public async Task CloseAsync()
    {
        await Task.WhenAll(_systems.Values.Select(static system => system.Value.Terminate()));
        _systems.Clear();
    }

    private async Task<(SeedAnswer Seed, Answer? Said)> AskSeedAsync(Contact seed, CancellationToken cancellation)
    {
        var port = await PortProbe.ConnectAsync(seed.Remote);
        if (port == SocketError.ConnectionRefused)
        {
            return (new SeedAnswer(seed.Remote, SeedState.Down), null);
        }

        if (port != SocketError.Success)
        {
            var detail = $"{seed} cannot be reached ({new SocketException((int)port).Message})";
            return (new SeedAnswer(seed.Remote, SeedState.Silent) { Detail = detail }, null);
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        end.CancelAfter(timeout);
        Answer? said = null;
        try
        {
            said = await AskAsync(seed, forwarded: null, static _ => { }, end.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // It is reported like a lost request.
        }

        said = said is { IsEmbedded: true } ? NotAServer : said;
        var problem = $"{seed}: {said?.Problem ?? "no replica answers there"}";
        return (said?.ClusterInfo ?? said?.BeforeStart) is { } info
            ? (SeedAnswer.Of(seed.Remote, info), said)
            : (new SeedAnswer(seed.Remote, SeedState.Listening) { Detail = problem }, said);
    }

    /// <param name="forwarded">Null if it must be a server, and its advertised address must be reachable.</param>
    private async Task<(Answer Answer, string Source)> AskAllAsync(
        ForwardedPorts? forwarded, CancellationToken cancellation)
    {
        using var deadline = new CancellationTokenSource(timeout);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation, deadline.Token);
        var headStart = TimeSpan.FromTicks(Math.Min(HeadStart.Ticks, timeout.Ticks / (2 * contacts.Length)));
        var asked = new List<Task<Answer>>();
        foreach (var contact in contacts)
        {
            asked.Add(Task.Run(() => AskWithRetriesAsync(contact, forwarded, end), CancellationToken.None));
            await Task.WhenAny(asked[^1], Task.Delay(headStart, end.Token));
        }

        var answers = await Task.WhenAll(asked);
        await CloseAsync();
        cancellation.ThrowIfCancellationRequested();
        if (Choose(answers) is { } chosen)
        {
            return (chosen, $"the cluster at {contacts[Array.IndexOf(answers, chosen)]}");
        }

        var line = $"{option} " + string.Join("; ", contacts.Zip(answers)
            .GroupBy(static pair => pair.Second.Problem, static pair => pair.First)
            .Select(static alike => $"{string.Join(',', alike)}: {alike.Key}"));
        throw answers.Any(static answer => answer.IsDenied) ? new DeniedException(line)
            : answers.All(static answer => answer.IsFinal) ? new ConfigurationException(line)
            : new NoAnswerException(line);
    }

    /// <summary>A later address may lead to another cluster, so the first cluster ID in the list applies.</summary>
    private static Answer? Choose(Answer[] answers)
    {
        var cluster = answers.Select(static one => one.ClusterInfo?.Deployment).FirstOrDefault(static id => id > 0);
        return answers.Where(answer => answer.ClusterInfo?.Deployment == (cluster ?? 0))
            .MaxBy(static answer => (!answer.MayBeOutdated, answer.ClusterInfo!.Epoch?.Number));
    }

    /// <param name="end">Cancelled by a valid answer, or a little later if that answer may be outdated.</param>
    private async Task<Answer> AskWithRetriesAsync(
        Contact contact, ForwardedPorts? forwarded, CancellationTokenSource end)
    {
        Answer? answer = null;
        Contact? published = null;
        try
        {
            for (; !end.IsCancellationRequested; await Task.Delay(Pause, end.Token))
            {
                if (await AskAsync(contact, forwarded, other => published = other, end.Token) is not { } said)
                {
                    continue;
                }

                answer = said.IsEmbedded && forwarded is null ? NotAServer
                    : Waits && said.ClusterInfo is { Epoch: null } ? Starting
                    : said;
                if (answer.ClusterInfo is { } described && !Prefers(described))
                {
                    return answer with { MayBeOutdated = true };
                }

                if (answer.ClusterInfo is { } info && contacts.Length > 1 && (forwarded is not null || Waits))
                {
                    // The answer keeps this mark if the check is cancelled.
                    answer = answer with { MayBeOutdated = true };
                    end.CancelAfter(timeout / 3);
                    var rest = answer.Rest ?? (answer.ForwardedPort is null ? info.Find(info.From)!.Rest : null);
                    if (await ReadinessProbe.IsUnreadyAsync(info, rest, own, end.Token))
                    {
                        break;
                    }

                    answer = said;
                }

                if (answer.ClusterInfo is not null)
                {
                    await end.CancelAsync();
                }
                else if (answer.IsFinal || !Waits)
                {
                    break;
                }
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The last answer is returned.
        }

        var within = $"within {timeout.TotalSeconds:0.###} s";
        return answer ?? new Answer(null, published is null
            ? $"no replica answers there {within}"
            : $"the replica there advertises {published}, which did not answer {within}");
    }

    /// <summary>Null if the request may have been lost.</summary>
    /// <param name="redirected">Called with the new destination if the replica advertises another host or port.</param>
    private async Task<Answer?> AskAsync(
        Contact contact, ForwardedPorts? forwarded, Action<Contact> redirected, CancellationToken cancellation)
    {
        if (Contact.IsAny(contact.Host))
        {
            return new Answer(
                null, "that is a wildcard address for listening; use the machine's name or IP address", IsFinal: true);
        }

        try
        {
            var (there, here) = contact.IsRest
                ? (contact, "")
                : await ProtocolProbe.ExchangeAsync(contact, own.Tls, cancellation);
            if (there is null || there.IsRest)
            {
                return there is null ? NotANode : await ByRestAsync(there, cancellation);
            }

            var system = SystemFor(there, here);
            if ((there.Host, there.Port) == (contact.Host, contact.Port))
            {
                return await ByRemotingAsync(system, there, cancellation)
                    ?? (there.Remote.System == PaxiSettings.SystemName ? Starting : new Answer(
                        null, $"the actor system {there.Remote.System} there hosts no replica, or is still starting"));
            }

            redirected(there);
            var port = (contact with { Scheme = there.Scheme }).Remote;
            switch (forwarded is null ? false : await forwarded.TryRouteAsync(system, there.Remote, port, cancellation))
            {
                case null:
                    return Starting;
                case true:
                    var answer = await ByRemotingAsync(system, there, cancellation) ?? Starting;
                    return answer with { ForwardedPort = port, OtherContact = port };
            }

            // Akka finds no actor at an unreachable address, just as in a system that has none yet.
            return await ByRemotingAsync(system, there, cancellation) is { } direct
                ? direct with { OtherContact = port }
                : new Answer(null,
                    $"the replica there advertises {there}; that address cannot be reached from here, "
                    + "or the replica is still starting");
        }
        catch (AskTimeoutException)
        {
            return null;
        }
        catch (Exception fault)
            when (fault is AuthenticationException || fault.InnerException is AuthenticationException)
        {
            return new Answer(null, ReplicaApi.Reason(fault), IsFinal: true);
        }
        catch (HttpRequestException fault)
            when (fault.HttpRequestError
                is HttpRequestError.InvalidResponse or HttpRequestError.ConfigurationLimitExceeded)
        {
            return NotANode;
        }
        catch (Exception fault) when (fault is HttpRequestException or SocketException or IOException)
        {
            var reason = fault is IOException || fault.InnerException is IOException
                ? "connection closed" + (own.Tls is null ? "; if it uses TLS, add --authority"
                    : !own.Tls.HasCertificate ? "; it may not use TLS, or may need --certificate and --key, as a "
                        + "replica without users, on DotNetty or of an older release does"
                    : "; it may have rejected this certificate, or may not use TLS")
                : ReplicaApi.Reason(fault);
            return new Answer(null, $"no replica answers there ({reason})");
        }
    }

    private async Task<Answer> ByRestAsync(Contact there, CancellationToken cancellation)
    {
        using var client = RestClient.Create(new SocketsHttpHandler(), own.Access, own.Tls);
        (client.MaxResponseContentBufferSize, client.Timeout) = (ClusterInfo.MaxBytes, Timeout.InfiniteTimeSpan);
        using var response = await client.GetAsync(new Uri(there.Rest, ClusterInfoEndpoint.Path), cancellation);
        var body = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancellation));
        return response.StatusCode switch
        {
            HttpStatusCode.OK => Read(body) with { Rest = there.Rest },
            _ when response.Headers.Contains(WaitingHeader) =>
                new Answer(null, ValueText.Show(Encoding.UTF8.GetBytes(body.TrimEnd()), MaxReasonLength)),
            >= HttpStatusCode.BadGateway =>
                new Answer(null, $"no replica answers there (HTTP status {(int)response.StatusCode})"),
            _ when RestClient.Denial(response, body) is { } denial =>
                new Answer(null, denial, IsFinal: true, IsDenied: true),
            _ => NotANode,
        };
    }

    private ActorSystem SystemFor(Contact there, string here) =>
        _systems.GetOrAdd((there, here), _ => new Lazy<ActorSystem>(() =>
        {
            var settings = SharedSettings.Create(
                option, [new ReplicaAddress(new ReplicaId(1, 1), there.Remote, null)], [], own);
            var config = AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings, here));
            return SystemConfiguration.Start(ProtocolProbe.SystemName, settings, config);
        })).Value;

    /// <summary>Null when no replica is found.</summary>
    private async Task<Answer?> ByRemotingAsync(ActorSystem system, Contact there, CancellationToken cancellation)
    {
        var route = ContactRoutes.Of(system).To(there.Remote);
        try
        {
            // A server starts its address book first, and serves its configuration only once its replica exists.
            var hasReplica = there.Remote.System == PaxiSettings.SystemName
                && await FindAsync(ReplicaHandle.ReplicaName) is not null;
            if (await RosterLookup.FindAsync(system, there.Remote, AskTimeout, cancellation) is not { } roster)
            {
                return null;
            }

            var isEmbedded = RosterLookup.IsEmbedded(roster);
            return await NodeQuestions.DescribeAsync(roster, Claim, AskTimeout, cancellation) switch
            {
                { Waiting: { } why } early => new Answer(null, why) { BeforeStart = early, IsEmbedded = isEmbedded },
                var early when !hasReplica && !isEmbedded => Starting with { BeforeStart = early },
                null => NotANode,
                var info => new Answer(info, "") { IsEmbedded = isEmbedded },
            };
        }
        catch (AskTimeoutException) when (RemoteAccess.Find(system)?.Rejection is { } rejection
            && rejection.Concerns(route))
        {
            return new Answer(null, rejection.Detail, IsFinal: true, IsDenied: true);
        }

        async Task<IActorRef?> FindAsync(string name) => (await system.ActorSelection($"{there.Remote}/user/{name}")
            .Ask<object>(new Identify(name), AskTimeout, cancellation) as ActorIdentity)?.Subject;
    }

    private static Answer Read(string text) => ClusterInfo.Parse(text) is { } info ? new Answer(info, "") : NotANode;

    /// <param name="IsFinal">Whether a retry would not help.</param>
    /// <param name="IsDenied">Whether a replica is there but denies this caller.</param>
    private sealed record Answer(ClusterInfo? ClusterInfo, string Problem, bool IsFinal = false, bool IsDenied = false)
    {
        public Address? ForwardedPort { get; init; }

        /// <summary>The Akka.Remote address that the user gave, if the replica there advertises another one.</summary>
        public Address? OtherContact { get; init; }

        /// <summary>The description of a server that has no replica yet.</summary>
        public ClusterInfo? BeforeStart { get; init; }

        /// <summary>The HTTP address that has answered; null for an answer over Akka.Remote.</summary>
        public Uri? Rest { get; init; }

        public bool MayBeOutdated { get; init; }

        public bool IsEmbedded { get; init; }
    }
}
