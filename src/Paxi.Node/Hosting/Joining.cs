using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>The steps of <c>--join</c> around a <see cref="VoteRequest"/>, and what they print.</summary>
internal static class Joining
{
    /// <summary>Replicas that are busy, and a link to them that is new, may take some seconds.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    /// <summary>The epoch that a running replica knows, and its cluster ID or 0.</summary>
    /// <exception cref="ConfigurationException">Nothing answers there.</exception>
    public static async Task<(Epoch Epoch, ulong Cluster)> AskEpochAsync(
        PaxiSettings settings, ReplicaAddress self, Address join, CancellationToken cancellation)
    {
        var config = AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings, self.Remote.Host.Trim('[', ']')));
        using var system = ActorSystem.Create(ActorNames.JoinSystem, SystemConfiguration.Setup(settings, config));
        try
        {
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < Patience;)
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

        throw new ConfigurationException($"--join {join}: no replica answers there within {Patience.TotalSeconds:0} s");
    }

    /// <summary>Asks for votes until this replica has one.</summary>
    /// <param name="system">The node's.</param>
    /// <param name="settings">Say where the voters are.</param>
    /// <param name="self">This node.</param>
    /// <param name="arrival">Whom to ask first, and for whom.</param>
    /// <param name="epoch">The newest epoch that this node knows.</param>
    /// <param name="output">Told what goes on.</param>
    /// <param name="cancellation">Ends the asking.</param>
    public static async Task AskForVotesAsync(
        ActorSystem system, PaxiSettings settings, ReplicaAddress self, Arrival arrival, Func<Epoch> epoch, NodeConsole output,
        CancellationToken cancellation)
    {
        var (first, add) = (arrival.Epoch, arrival.Newcomers.ToArray());
        output.Line($"{self.Id} has no vote yet in {first}; asking for votes for {string.Join(", ", add)}");
        var addresses = arrival.Seeds.Union(settings.Replicas.Where(replica => first.Voters.Contains(replica.Id)).Select(replica => replica.Remote)).ToArray();
        await new VoteRequest(system, settings, self.Id, epoch)
            .RunAsync(() => add, () => addresses, error => output.Line($"no vote yet: {error}"), cancellation);
        output.Highlight($"{self.Id} votes: {epoch()}");
    }

    /// <summary>For a replica that has a vote, or had one with a journal that is lost: then it asks by itself, and gets the vote back when it has caught up.</summary>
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
