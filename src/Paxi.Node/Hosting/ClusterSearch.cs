using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Node.Common;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Hosting;

/// <summary>
/// Lets a starting server look for its cluster before its replica runs, by sending the requests of
/// <see cref="StartPlanner"/> to other nodes. While the server waits, it answers theirs through
/// <see cref="WaitingPorts"/>.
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
    private readonly WaitingPorts _ports = new(request.Settings, request.Self);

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
        var callerRetries = request.Terms.HasSeedNodes;
        try
        {
            var timeout = isFirst && callerRetries ? ShortWait : LongWait;
            var client = new DiscoveryClient(request.Terms.Contacts, contacts, timeout, own) { Waits = true };
            var (answer, source) = await client.AskAsync(cancellation);
            return new(answer, source);
        }
        catch (NoAnswerException silence) when (silence is not DeniedException)
        {
            return callerRetries
                ? new(null, silence.Message)
                : throw new ConfigurationException(silence.Message, silence);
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
            var contact = new Contact(Contact.RemoteScheme, node.Host, node.Port!.Value);
            var client = new DiscoveryClient("--id", [contact], claim is null ? probeTimeout : ShortWait, own)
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

    public Task PublishAsync(ClusterInfo own) => _ports.PublishAsync(own);

    public async ValueTask DisposeAsync() => await EndSearchAsync();

    public async Task EndSearchAsync()
    {
        await _client.CloseAsync();
        await _ports.CloseAsync();
    }
}
