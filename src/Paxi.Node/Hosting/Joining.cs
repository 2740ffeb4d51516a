using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Node.Configuration;
using Paxi.Remoting.Transport.ActorPaths;

namespace Paxi.Node.Hosting;

/// <summary>The steps of <c>--join</c> around a <see cref="VoteRequest"/>, and what they print.</summary>
internal static class Joining
{
    /// <summary>Allows for busy replicas and for opening a new connection.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);

    /// <summary>The epoch that a running replica knows, and its cluster ID or 0.</summary>
    /// <exception cref="ConfigurationException">Nothing answers there.</exception>
    public static async Task<(Epoch Epoch, ulong Cluster)> AskEpochAsync(
        PaxiSettings settings, ReplicaAddress self, Address join, CancellationToken cancellation)
    {
        var config = AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings, self.Remote.Host.Trim('[', ']')));
        using var system = ActorSystem.Create(ActorNames.JoinSystem, SystemConfiguration.Setup(settings, config));
        try
        {
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < MaxWait;)
            {
                if (await VoteRequest.AskEpochAsync(system, join, cancellation) is { } view)
                {
                    return (view.ToEpoch(), NodeIdentity.ReportedBy(system, join));
                }

                if (SocketTransport.FindObstacle(system) is { } obstacle)
                {
                    throw new ConfigurationException($"--join {join}: {obstacle}");
                }
            }
        }
        finally
        {
            await system.Terminate();
        }

        throw new ConfigurationException($"--join {join}: no replica answers there within {MaxWait.TotalSeconds:0} s");
    }

    /// <summary>Requests the membership change until this replica is a voter.</summary>
    /// <param name="arrival">The replicas to ask first, and those to add.</param>
    public static async Task AskForVotesAsync(
        ReplicaNode node, Deployment deployment, JoinPlan arrival, NodeConsole output, CancellationToken cancellation)
    {
        var settings = deployment.Settings;
        var add = arrival.Newcomers.ToArray();
        output.Line($"{node.Id} has no vote yet in {arrival.Epoch}; asking for votes for {string.Join(", ", add)}");
        foreach (var warning in JoinWarnings.For(deployment.Protocol, settings, arrival.Epoch, add))
        {
            output.Warning(warning);
        }

        await new VoteRequest(node.System, settings, node.Id, () => node.Epoch).RunAsync(
            () => add, () => arrival.Seeds.Union(node.Voters()), error => output.Line($"no vote yet: {error}"),
            cancellation);
        output.Highlight($"{node.Id} votes: {node.Epoch}");
    }

    /// <summary>Waits until the replica votes. If it has lost its journal, it catches up and asks by itself.</summary>
    public static async Task AwaitVoteAsync(ReplicaId self, Func<Epoch> epoch, NodeConsole output, CancellationToken cancellation)
    {
        if (!epoch().Voters.Contains(self))
        {
            output.Line($"{self} was a voter with another journal; it becomes a voter again when it has caught up");
        }

        await VoteRequest.UntilVotingAsync(self, epoch, cancellation);
        output.Highlight($"{self} votes: {epoch()}");
    }
}
