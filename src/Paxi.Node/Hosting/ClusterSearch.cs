using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Security;
using Paxi.Remoting.Transport.Connections;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Node.Hosting;

/// <summary>
/// The network of a server before its replica starts. It answers from a temporary actor system at the node's address,
/// which has the TLS settings and access rules of the replica.
/// </summary>
/// <param name="contacts">The other seed nodes, or the addresses of <c>--join</c>.</param>
/// <param name="probeTimeout">How long a process at the replica's previous address may take to identify itself.</param>
internal sealed class ClusterSearch(
    StartRequest request, ImmutableArray<Contact> contacts, MachineSettings own, TimeSpan probeTimeout)
    : IStartNetwork, IAsyncDisposable
{
    /// <summary>Allows for a cluster that is starting at the same time.</summary>
    public static readonly TimeSpan LongWait = TimeSpan.FromSeconds(30);

    /// <summary>A restart waits less, because the node has a stored copy, and the others may need its vote.</summary>
    public static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(5);

    private readonly DiscoveryClient _client = new(request.Terms.Contacts, contacts, TimeSpan.FromSeconds(10), own);
    private ActorSystem? _system;
    private volatile string _answer = "";
    private volatile Address[] _callers = [];

    public int ListeningRounds => BootstrapSearch.QuietRounds;

    public Task<SeedAnswer[]> AskAsync(CancellationToken cancellation) => _client.AskEachAsync(cancellation);

    public async Task<SearchResult> FindClusterAsync(Func<ClusterInfo, bool> prefers, CancellationToken cancellation)
    {
        try
        {
            var client = new DiscoveryClient(request.Terms.Contacts, contacts, ShortWait, own) { Prefers = prefers };
            var (answer, source) = await client.AskAsync(cancellation);
            return new(answer, source);
        }
        catch (Exception fault) when (fault is NoAnswerException or ConfigurationException)
        {
            return new(null, fault.Message);
        }
    }

    /// <exception cref="DeniedException">The replicas deny this caller.</exception>
    public async Task<SearchResult> WaitForClusterAsync(bool isFirst, CancellationToken cancellation)
    {
        var repeats = request.Terms.HasSeedNodes;
        try
        {
            var timeout = isFirst && repeats ? ShortWait : LongWait;
            var client = new DiscoveryClient(request.Terms.Contacts, contacts, timeout, own) { Waits = true };
            var (answer, source) = await client.AskAsync(cancellation);
            return new(answer, source);
        }
        catch (NoAnswerException silence) when (silence is not DeniedException)
        {
            return repeats ? new(null, silence.Message) : throw new ConfigurationException(silence.Message, silence);
        }
    }

    public async Task<SeedAnswer> ProbeAsync(Address node, IdClaim? claim, CancellationToken cancellation)
    {
        if (await Listeners.ListensAsync(request.Self with { Remote = node }, cancellation) != true)
        {
            return new SeedAnswer(node, SeedState.Down);
        }

        try
        {
            var place = new Contact(Contact.RemoteScheme, node.Host, node.Port!.Value);
            var client = new DiscoveryClient("--id", [place], claim is null ? probeTimeout : ShortWait, own)
            {
                Claim = claim,
            };
            return SeedAnswer.Of(node, (await client.AskAsync(cancellation)).ClusterInfo);
        }
        catch (Exception fault) when (fault is NoAnswerException or ConfigurationException)
        {
            return new SeedAnswer(node, SeedState.Listening);
        }
    }

    public void Publish(ClusterInfo? own)
    {
        if (own is not null)
        {
            _answer = own.ToJson();
            _system ??= Listen(request.Settings, request.Self);
        }
    }

    /// <remarks>Without TLS a caller can claim any address, so the address is reported but never contacted.</remarks>
    public string? FindCaller(IReadOnlyCollection<ReplicaAddress> expected) =>
        _callers.Except(expected.Select(static replica => replica.Remote)).FirstOrDefault() is { } caller
            ? $"the replica at {caller}"
            : null;

    public async ValueTask DisposeAsync() => await EndSearchAsync();

    public async Task EndSearchAsync()
    {
        await _client.CloseAsync();
        await (_system?.Terminate() ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        _system = null;
    }

    private ActorSystem Listen(PaxiSettings settings, ReplicaAddress self)
    {
        var host = PortCheck.RemotingHost(settings, self);
        var config = ConfigurationFactory.ParseString(FormattableString.Invariant($$"""
            akka.extensions = []
            {{NodeFile.Tcp}} {
              hostname = "{{host}}", port = {{PortCheck.RemotingPort(settings, self)}}
              public-hostname = "{{self.Remote.Host.Trim('[', ']')}}", public-port = {{self.Remote.Port}}
              dns-use-ipv6 = {{SystemConfiguration.UsesIpv6(host)}}
              {{ClusterIds.NodeKey}} = 0
            }
            """)).WithFallback(AkkaLog.Off).WithFallback(FixedAkkaSettings.Config)
            .WithFallback(SystemConfiguration.Node(settings));
        var access = new AccessControl(settings.Access, static _ => { }, static _ => { });
        try
        {
            var setup = SystemConfiguration.Setup(settings, config).And(access);
            var system = ActorSystem.Create(PaxiSettings.SystemName, setup);
            var responder = system.ActorOf(Props.Create(() => new Responder(this)), ClusterInfo.ActorName);
            system.EventStream.Subscribe(responder, typeof(AssociationEvent));
            system.EventStream.Subscribe(responder, typeof(Akka.Event.DeadLetter));
            return system;
        }
        catch (Exception fault) when (NodeHost.ExplainFailedStart(fault, settings) is { } explained)
        {
            throw explained;
        }
    }

    private void OnCall(Address node)
    {
        // Clients, and new nodes that wait for this one, have actor systems with other names.
        if (node is { System: PaxiSettings.SystemName, HasGlobalScope: true })
        {
            _callers = [.. _callers.Union([node]).Take(ClusterInfo.MaxReplicas)];
        }
    }

    private sealed class Responder : ReceiveActor
    {
        public Responder(ClusterSearch search)
        {
            Receive<AssociationEvent>(association => search.OnCall(association.RemoteAddress));

            // A replica may have connected before this actor subscribed, so its messages count too.
            Receive<Akka.Event.DeadLetter>(letter => search.OnCall(letter.Sender.Path.Address));
            Receive<string>(static text => text == ClusterInfo.Question, _ =>
            {
                search.OnCall(Sender.Path.Address);
                Sender.Tell(search._answer);
            });
        }
    }
}
