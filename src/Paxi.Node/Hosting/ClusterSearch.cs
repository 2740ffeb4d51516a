using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Node.Configuration;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Transport.Network;

namespace Paxi.Node.Hosting;

/// <summary>The <see cref="BootstrapSearch"/> of a server. Seed nodes that wait for it refuse connections.</summary>
/// <param name="others">The other seed nodes.</param>
internal sealed class ClusterSearch(PaxiSettings settings, ImmutableArray<Contact> others, NodeConsole output)
{
    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(10);

    private readonly ReplicaAddress _self = settings.Replicas[0];

    /// <summary>Returns whether another seed node is in a cluster. While that is unknown, it waits.</summary>
    /// <exception cref="ConfigurationException">A replica that is no seed node takes this one for a member.</exception>
    public async Task<bool> RunAsync(CancellationToken cancellation)
    {
        await PortCheck.CheckAsync(settings, _self, output.Warning, cancellation);

        // The open port also stops a second node that takes itself for the first seed.
        await using var callers = new ReplicaCallers(PortCheck.RemotingEndPoint(settings, _self), settings.Tls);

        // With --bootstrap on, the operator states that this is the first start.
        if (settings.Overrides.Bootstrap is not null)
        {
            return SeedAnswer.Newest(await AskAsync(cancellation)) is not null;
        }

        var search = new BootstrapSearch(_self.Id, NodeStores.DirectoryOf(settings, _self), output.Line, output.Warning)
        {
            HowToSkip = $"start {_self.Id} with --bootstrap on",
        };
        return await search.RunAsync(() => AskAsync(cancellation), FindCaller, cancellation) is not null;

        string? FindCaller() => callers.First is { } caller ? $"the replica at {caller}" : null;
    }

    private async Task<SeedAnswer[]> AskAsync(CancellationToken cancellation)
    {
        var isRefused = await Task.WhenAll(others.Select(static seed => PortProbe.IsRefusedAsync(seed.Remote)));
        ImmutableArray<Contact> open = [.. others.Where((_, index) => !isRefused[index])];
        if (open.IsEmpty)
        {
            return [.. others.Select(static seed => new SeedAnswer(seed.Remote, SeedState.Down))];
        }

        try
        {
            var client = new DiscoveryClient(NodeFile.SeedsKey, open, s_askTimeout, MachineSettings.OfFile(settings));
            var (info, _) = await client.AskAsync(cancellation);
            return [new SeedAnswer(info.Find(info.From)!.Remote, SeedState.InCluster, info)];
        }
        catch (NoAnswerException silence) when (silence is not DeniedException)
        {
            return [new SeedAnswer(open[0].Remote, SeedState.Silent) { Detail = silence.Message }];
        }
    }
}
