using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Actors.Stamps;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>
/// The value of <c>--join</c> for a node that has a configuration file. An empty replica needs an answer from there.
/// Once the journal holds an epoch it is only a hint, because the others may be waiting for this replica's vote.
/// </summary>
/// <param name="Contacts">Replicas that are asked for the address of their actor system.</param>
/// <param name="Address">That address, if the user gave it. It works with replicas that provide no description.</param>
internal sealed record JoinTarget(ImmutableArray<Contact> Contacts, Address? Address = null)
{
    /// <summary>Allows for busy replicas and for opening a new connection.</summary>
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(15);

    public static JoinTarget Of(Address address) => new([ContactOf(address)], address);

    /// <summary>Adds the contact to the plan of a replica whose file lists the cluster.</summary>
    /// <exception cref="ConfigurationException">The address is wrong, or an empty replica gets no answer.</exception>
    /// <exception cref="JournalException">The journal cannot be opened.</exception>
    public async Task<StartPlan> CompleteAsync(
        StartPlan plan, Deployment deployment, ReplicaAddress self, StartPlanner planner, IStartNetwork network,
        CancellationToken cancellation)
    {
        var settings = deployment.Settings;
        RequireProtocol(Address, self);
        if (plan.JoinWith.IsEmpty)
        {
            // The new replicas of a zone get their votes together.
            plan = plan with { JoinWith = [.. settings.Ids.Where(id => id.Zone == self.Id.Zone)] };
        }

        var (stored, original) = NodeStores.Read(
            deployment, self, joins: true, store => (Epoch.StoredIn(store), FindPreviousAddress(store, self)));
        if (stored is not null)
        {
            await planner.TakenId.RunAsync(original, stored.Identity?.Id ?? 0, refusesUnknown: false, cancellation);
            var hint = Address ?? AddressOf(await planner.FindOwnClusterAsync(stored, cancellation));
            return plan with { Contacts = hint?.Protocol == self.Remote.Protocol ? [hint] : [] };
        }

        var info = Address is null ? (await network.WaitForClusterAsync(isFirst: true, cancellation)).Cluster : null;
        var seed = Address ?? AddressOf(info)!;
        RequireProtocol(seed, self);
        var (epoch, cluster) = await AskEpochAsync(settings, self, seed, cancellation);
        await JoinAccessCheck.RunAsync(settings, "--join", [ContactOf(seed)], cancellation);
        if (epoch.Members.Contains(self.Id))
        {
            // Not every replica describes its cluster to this client. ReplicaHost then makes the check.
            info ??= (await network.FindClusterAsync(static _ => true, cancellation)).Cluster;
            await planner.TakenId.RunAsync(
                info?.Find(self.Id)?.Remote, info?.Deployment ?? 0, refusesUnknown: false, cancellation);
        }

        return plan with { Reported = epoch, ClusterId = cluster, Contacts = [seed] };
    }

    /// <summary>The epoch that a running replica knows, and its cluster ID or 0.</summary>
    private static async Task<(Epoch Epoch, ulong Cluster)> AskEpochAsync(
        PaxiSettings settings, ReplicaAddress self, Address join, CancellationToken cancellation)
    {
        var config = AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings, self.Remote.Host.Trim('[', ']')));
        using var system = ActorSystem.Create(ActorNames.JoinSystem, SystemConfiguration.Setup(settings, config));
        try
        {
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < s_maxWait;)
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

        throw new ConfigurationException(
            $"--join {join}: no replica answers there within {s_maxWait.TotalSeconds:0} s");
    }

    /// <summary>The address from which the journal was moved or copied; null if it has not changed.</summary>
    private static Address? FindPreviousAddress(IJournalStore store, ReplicaAddress self)
    {
        // Nothing is committed, so this start leaves no trace in the journal.
        using var journal = new TrackedJournal(store);
        journal.Start(nonce: 0, self.Remote.HostPort(), mayHaveMoved: true);
        return journal.MovedFrom is { } previousAddress
            && Address.TryParse($"{self.Remote.Protocol}://{previousAddress}", out var remote)
            && remote.Port is not null
                ? remote
                : null;
    }

    private static void RequireProtocol(Address? join, ReplicaAddress self)
    {
        if (join is not null && join.Protocol != self.Remote.Protocol)
        {
            throw new ConfigurationException(
                $"--join {join}: it must begin with {self.Remote.Protocol}://, as this replica's address does");
        }
    }

    private static Contact ContactOf(Address node) =>
        new($"{node.Protocol}://{node.System}@", node.Host, node.Port!.Value);

    private static Address? AddressOf(ClusterInfo? info) => info?.Find(info.From)!.Remote;
}
