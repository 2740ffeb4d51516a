using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Node.Cli;
using Paxi.Node.Hosting;
using Paxi.Node.Rest;

namespace Paxi.Node.Configuration;

/// <summary>
/// Asks for a <see cref="Handout"/>: the addresses in their order, the next one as soon as those before have failed or
/// are slow. The first good answer counts.
/// </summary>
/// <param name="option">Where the addresses were given, for messages.</param>
/// <param name="contacts">At least one.</param>
/// <param name="patience">For all of them together.</param>
/// <param name="own">The token and the certificates to ask with.</param>
internal sealed class Inquiry(string option, ImmutableArray<Contact> contacts, TimeSpan patience, MachineSettings own)
{
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>Akka.Remote loses what is sent while a connection fails.</summary>
    private static readonly TimeSpan AskPatience = TimeSpan.FromSeconds(3);

    private static readonly Answer Stranger = new(null, "what answers there is no node of Paxi, or it is a node's port for clients of etcd", IsFinal: true);
    private static readonly Answer Starting = new(null, "the replica there has not begun yet");
    private static readonly Answer TooOld = new(
        null, "the replica there is too old to hand out its configuration, or is embedded; upgrade it, or use --config FILE",
        IsFinal: true);

    /// <summary>By the address of this machine that they use.</summary>
    private readonly ConcurrentDictionary<string, Lazy<ActorSystem>> _systems = new(StringComparer.Ordinal);

    /// <summary>Whether a replica that is not there, or knows no epoch yet, is asked again until the time is over.</summary>
    public bool Waits { get; init; }

    /// <summary>What it asks with; a client goes on with the same.</summary>
    public MachineSettings Own => own;

    /// <returns>The answer, and what to call it in messages.</returns>
    /// <exception cref="NoAnswerException">A replica may answer at another time.</exception>
    /// <exception cref="ConfigurationException">All addresses lead to something that hands out nothing.</exception>
    public async Task<(Handout Handout, string Source)> AskAsync(CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        end.CancelAfter(patience);
        var headStart = TimeSpan.FromTicks(Math.Min(HeadStart.Ticks, patience.Ticks / (2 * contacts.Length)));
        var asked = new List<Task<Answer>>();
        foreach (var contact in contacts)
        {
            asked.Add(Task.Run(() => InsistAsync(contact, end), CancellationToken.None));
            await Task.WhenAny(asked[^1], Task.Delay(headStart, end.Token));
        }

        var answers = await Task.WhenAll(asked);
        await Task.WhenAll(_systems.Values.Select(static system => system.Value.Terminate()));
        cancellation.ThrowIfCancellationRequested();
        if (Array.FindIndex(answers, static answer => answer.Handout is not null) is >= 0 and var good)
        {
            return (answers[good].Handout!, $"the deployment at {contacts[good]}");
        }

        var line = $"{option} " + string.Join("; ", contacts.Zip(answers)
            .GroupBy(static pair => pair.Second.Problem, static pair => pair.First)
            .Select(static alike => $"{string.Join(',', alike)}: {alike.Key}"));
        throw answers.Any(static answer => answer.IsDenied) ? new DeniedException(line)
            : answers.All(static answer => answer.IsFinal) ? new ConfigurationException(line)
            : new NoAnswerException(line);
    }

    /// <param name="end">Cancelled by whoever gets a good answer.</param>
    private async Task<Answer> InsistAsync(Contact contact, CancellationTokenSource end)
    {
        Answer? answer = null;
        Contact? published = null;
        try
        {
            for (; !end.IsCancellationRequested; await Task.Delay(Pause, end.Token))
            {
                if (await AskAsync(contact, other => published = other, end.Token) is not { } said)
                {
                    continue;
                }

                answer = Waits && said.Handout is { Epoch: null } ? Starting : said;
                if (answer.Handout is not null)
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
            // What it said last stands.
        }

        var within = $"within {patience.TotalSeconds:0.###} s";
        return answer ?? new Answer(null, published is null
            ? $"no replica answers there {within}"
            : $"the replica there calls itself {published}, where nothing answers {within}");
    }

    /// <summary>Null when the question may have been lost.</summary>
    /// <param name="redirected">Told where the question goes instead, when the replica calls itself by another host or port.</param>
    private async Task<Answer?> AskAsync(Contact contact, Action<Contact> redirected, CancellationToken cancellation)
    {
        if (Contact.IsAny(contact.Host))
        {
            return new Answer(null, "that is an address to listen on; name the machine", IsFinal: true);
        }

        try
        {
            var (there, here) = contact.IsRest ? (contact, "") : await Greeting.ExchangeAsync(contact, own.Tls, cancellation);
            if (there is null || there.IsRest)
            {
                return there is null ? Stranger : await ByRestAsync(there, cancellation);
            }

            if ((there.Host, there.Port) == (contact.Host, contact.Port))
            {
                return await ByRemotingAsync(there, here, cancellation) ?? Starting;
            }

            // Akka finds no actor at an address that it cannot reach, just as in a system that has none yet.
            redirected(there);
            return await ByRemotingAsync(there, here, cancellation)
                ?? new Answer(null, $"the replica there calls itself {there}; that address cannot be reached from here, or the replica is still starting");
        }
        catch (AskTimeoutException)
        {
            return null;
        }
        catch (Exception fault) when (fault is AuthenticationException || fault.InnerException is AuthenticationException)
        {
            return new Answer(null, ReplicaApi.Reason(fault), IsFinal: true);
        }
        catch (HttpRequestException fault)
            when (fault.HttpRequestError is HttpRequestError.InvalidResponse or HttpRequestError.ConfigurationLimitExceeded)
        {
            return Stranger;
        }
        catch (Exception fault) when (fault is HttpRequestException or SocketException or IOException)
        {
            var reason = fault is IOException || fault.InnerException is IOException
                ? "connection closed" + (own.Tls is null ? "; with TLS it takes --authority"
                    : !own.Tls.HasCertificate ? "; the port of Akka.Remote takes --certificate and --key, or it has no TLS"
                    : "; it may refuse this certificate, or have no TLS")
                : ReplicaApi.Reason(fault);
            return new Answer(null, $"no replica answers there ({reason})");
        }
    }

    private async Task<Answer> ByRestAsync(Contact there, CancellationToken cancellation)
    {
        using var client = RestClient.Create(new SocketsHttpHandler(), own.Access, own.Tls);
        (client.MaxResponseContentBufferSize, client.Timeout) = (Handout.MaxBytes, Timeout.InfiniteTimeSpan);
        using var response = await client.GetAsync(new Uri(there.Rest, HandoutEndpoint.Path), cancellation);
        var body = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancellation));
        return response.StatusCode switch
        {
            HttpStatusCode.OK => body.StartsWith("epoch ", StringComparison.Ordinal) ? TooOld : Read(body),
            >= HttpStatusCode.BadGateway => new Answer(null, $"no replica answers there (HTTP status {(int)response.StatusCode})"),
            _ when RestClient.Denial(response, body) is { } denial => new Answer(null, denial, IsFinal: true, IsDenied: true),
            _ => Stranger,
        };
    }

    /// <summary>Null when no replica is found.</summary>
    private async Task<Answer?> ByRemotingAsync(Contact there, string here, CancellationToken cancellation)
    {
        var system = _systems.GetOrAdd(here, _ => new Lazy<ActorSystem>(() =>
        {
            var settings = SharedSettings.Create(option, [new ReplicaAddress(new ReplicaId(1, 1), there.Remote, null)], [], own);
            var config = AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings, here));
            return ActorSystem.Create(Greeting.SystemName, SystemConfiguration.Setup(settings, config));
        })).Value;

        try
        {
            // A node starts its roster before its replica, so a replica without one will never have one.
            return await FindAsync(ReplicaHandle.ReplicaName) is null ? null
                : await FindAsync(RosterActor.Name) is not { } roster ? TooOld
                : Read(await roster.Ask<object>(RosterActor.Question, AskPatience, cancellation) as string ?? "");
        }
        catch (AskTimeoutException) when (SocketTransport.FindObstacle(system) is { } obstacle
            && obstacle.StartsWith($"{there.Host}:{there.Port} ", StringComparison.Ordinal))
        {
            return new Answer(null, obstacle.Split(' ', 2)[1], IsFinal: true, IsDenied: true);
        }

        async Task<IActorRef?> FindAsync(string name) => (await system.ActorSelection($"{there.Remote}/user/{name}")
            .Ask<object>(new Identify(name), AskPatience, cancellation) as ActorIdentity)?.Subject;
    }

    private static Answer Read(string text) => Handout.Parse(text) is { } handout ? new Answer(handout, "") : Stranger;

    /// <param name="IsFinal">Whether asking again would not help.</param>
    /// <param name="IsDenied">Whether a replica is there and does not tell this caller.</param>
    private sealed record Answer(Handout? Handout, string Problem, bool IsFinal = false, bool IsDenied = false);
}
