using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>
/// A node that is new to a running deployment: it asks a running replica who votes, starts as a replica without a vote, and asks for votes for itself and those that
/// join with it. They are counted once all of them have caught up.
/// </summary>
internal static class Joining
{
    /// <summary>Replicas that are busy, and a link to them that is new, may take some seconds.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan AskPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The epoch that a running replica knows, and its cluster ID or 0.</summary>
    /// <exception cref="ConfigurationException">Nothing answers there.</exception>
    public static async Task<(Epoch Epoch, ulong Cluster)> AskEpochAsync(
        PaxiSettings settings, ReplicaAddress self, Address join, CancellationToken cancellation)
    {
        var config = AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings, self.Remote.Host.Trim('[', ']')));
        using var system = ActorSystem.Create("paxi-join", SystemConfiguration.Setup(settings, config));
        try
        {
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < Patience;)
            {
                if (await AskAsync<EpochView>(system, join, EpochRequest.Instance, AskPatience, cancellation) is { } view)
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
        var told = "";
        for (var turn = 0; !HasVote(epoch(), self.Id); turn++)
        {
            // A change may take long, and so long would one be waited for who is down.
            var voter = addresses[turn % addresses.Length];
            var answer = await AskAsync<EpochView>(system, voter, EpochRequest.Instance, AskPatience, cancellation) is null ? null : await AskAsync<ChangeEnded>(
                system, voter, new ChangeMembers(add, []), EpochOptions.Create(settings.Section).ChangeTimeout + AskPatience, cancellation);
            if (answer?.Error is { } error && error != told && !HasVote(epoch(), self.Id) && !answer.Epoch.Voters.Contains(self.Id))
            {
                output.Line($"no vote yet: {error}");
                told = error;
            }

            await Task.Delay(Pause, cancellation);
        }

        await AnnounceAsync(self.Id, epoch, output, cancellation);
    }

    /// <summary>For a replica that has a vote, or had one with a journal that is lost: then it asks by itself, and gets the vote back when it has caught up.</summary>
    public static async Task AwaitVoteAsync(ReplicaId self, Func<Epoch> epoch, NodeConsole output, CancellationToken cancellation)
    {
        if (!epoch().Voters.Contains(self))
        {
            output.Line($"{self} was a voter with another journal; it becomes a voter again when it has caught up");
        }

        await AnnounceAsync(self, epoch, output, cancellation);
    }

    /// <summary>The line tells an operator that another replica may be stopped. In a chain that is so only when this one takes part, some seconds after it got its vote.</summary>
    private static async Task AnnounceAsync(ReplicaId self, Func<Epoch> epoch, NodeConsole output, CancellationToken cancellation)
    {
        while (!HasVote(epoch(), self) || !epoch().Involves(self))
        {
            await Task.Delay(Pause, cancellation);
        }

        output.Highlight($"{self} votes: {epoch()}");
    }

    private static bool HasVote(Epoch epoch, ReplicaId id) => !epoch.IsJoint && epoch.Voters.Contains(id);

    /// <summary>Null when nothing answers in time.</summary>
    private static async Task<T?> AskAsync<T>(ActorSystem system, Address address, object message, TimeSpan patience, CancellationToken cancellation)
        where T : class
    {
        try
        {
            return await system.ActorSelection($"{address}/user/{ReplicaHandle.ReplicaName}").Ask<T>(message, patience, cancellation);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
