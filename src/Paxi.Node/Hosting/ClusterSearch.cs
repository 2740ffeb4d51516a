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

/// <summary>
/// Finds out whether the first seed node, whose journal is empty, is new or has lost its data. It is new if the other
/// seed nodes refuse connections, as they do while they wait for it, and no replica tries to reach it.
/// </summary>
/// <param name="others">The other seed nodes.</param>
internal sealed class ClusterSearch(PaxiSettings settings, ImmutableArray<Contact> others, NodeConsole output)
{
    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(10);

    private readonly ReplicaAddress _self = settings.Replicas[0];

    /// <summary>With <c>--bootstrap on</c>, the operator states that this is the first start.</summary>
    private bool IsFirstStart => settings.Overrides.Bootstrap is not null;

    /// <summary>Returns whether another seed node is in a cluster. While that is unknown, it waits.</summary>
    /// <exception cref="ConfigurationException">A replica that is no seed node takes this one for a member.</exception>
    public async Task<bool> RunAsync(CancellationToken cancellation)
    {
        await PortCheck.CheckAsync(settings, _self, output.Warning, cancellation);
        output.Line($"{_self.Id} is the first seed node and has no data; looking for an existing cluster");

        // The open port also stops a second node that takes itself for the first seed.
        await using var callers = new ReplicaCallers(PortCheck.RemotingEndPoint(settings, _self), settings.Tls);
        string? reported = null;
        for (var quiet = 0; quiet < SeedSearch.QuietRounds; await Task.Delay(SeedSearch.Round, cancellation))
        {
            var (exists, doubt) = await AskOthersAsync(cancellation);
            if (exists || IsFirstStart)
            {
                return exists;
            }

            if (callers.First is { } caller && doubt is null)
            {
                throw new ConfigurationException(
                    $"{_self.Id} has no data in {NodeStores.DirectoryOf(settings, _self)}, but the replica at {caller} "
                    + "takes it for a member of a running cluster. Check that its volume is mounted. To join that "
                    + $"cluster again, add \"{caller}\" to {NodeFile.SeedsKey}. To bootstrap a separate one, pass "
                    + $"--bootstrap on ({settings.Source})");
            }

            if (doubt is not null && doubt != reported)
            {
                output.Warning($"{_self.Id} waits, because another seed node may have the cluster's data: {doubt}. "
                    + "Start that node, with the same first seed node. If the cluster is new, you can also restart "
                    + "this one with --bootstrap on.");
                reported = doubt;
            }

            quiet = doubt is null ? quiet + 1 : 0;
        }

        output.Line("found none; bootstrapping a new cluster");
        return false;
    }

    /// <returns>The doubt says which seed nodes may be in a cluster although they did not answer.</returns>
    private async Task<(bool Exists, string? Doubt)> AskOthersAsync(CancellationToken cancellation)
    {
        var isRefused = await Task.WhenAll(others.Select(static seed => PortProbe.IsRefusedAsync(seed.Remote)));
        ImmutableArray<Contact> open = [.. others.Where((_, index) => !isRefused[index])];
        if (open.IsEmpty)
        {
            return (false, null);
        }

        try
        {
            var client = new DiscoveryClient(NodeFile.SeedsKey, open, s_askTimeout, MachineSettings.OfFile(settings));
            await client.AskAsync(cancellation);
            return (true, null);
        }
        catch (NoAnswerException silence) when (silence is not DeniedException)
        {
            return (false, silence.Message);
        }
    }
}
