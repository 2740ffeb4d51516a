using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

// A server that inherits stores the cluster's settings in deployment.json, beside its journal. Any other replica stores
// only the addresses that it was not given. With a journal in memory or a custom PaxiOptions.Store, nothing is stored,
// and the addresses are learned again after each restart.

/// <summary>
/// Completes the configuration of a server that takes the shared settings and the peers' addresses from its cluster.
/// They come from a <see cref="ClusterInfo"/>, the description that a peer has sent or that this node has saved.
/// </summary>
/// <param name="own">The settings that are specific to this machine.</param>
internal sealed class InheritingStart(StartRequest request, MachineSettings own, NodeConsole output)
{
    private readonly ReplicaAddress _self = request.Self;
    private readonly ClusterInfo? _saved = request.Known;

    /// <param name="contacts">The nodes that were asked for the description.</param>
    /// <inheritdoc cref="Resolve" path="/exception"/>
    public async Task<Deployment> RunAsync(
        StartPlan plan, ImmutableArray<Contact> contacts, CancellationToken cancellation)
    {
        var offer = new SettingsInheritance(own, _saved, output).Apply(plan.Known!);
        var deployment = Resolve(plan with { Known = offer });
        if (_saved is null)
        {
            await JoinAccessCheck.RunAsync(deployment.Settings, request.Terms.Contacts, contacts, cancellation);
            WarnIfOnlyLocal(offer.Find(offer.From)!.Remote);
        }
        else if (!GridOf(_saved).SequenceEqual(GridOf(offer)) && !CanOpenJournal(deployment))
        {
            // The journal predates the cluster's first placement, so it opens only with its old grid.fz and grid.fn.
            var settings = offer.Settings.RemoveRange(GridOf(offer).Select(static pair => pair.Key));
            deployment = Resolve(plan with { Known = offer with { Settings = settings.AddRange(GridOf(_saved)) } });
        }

        output.Line($"configuration of {plan.Source}");
        return deployment;
    }

    /// <summary>Takes all settings of the plan's description that this node's own do not override.</summary>
    /// <exception cref="ConfigurationException">This node cannot join that cluster. The message says why.</exception>
    public Deployment Resolve(StartPlan plan)
    {
        // Such a node may have a peer's previous address, or know no peer until its seed nodes answer.
        var restartsFromSeeds = request.Terms.HasSeedNodes && _saved is not null;
        var cluster = restartsFromSeeds ? ClusterInfoFile.WithoutPeerAt(plan.Known!, _self) : plan.Known!;
        var epoch = cluster.Epoch!;
        ReplicaAddress[] others = [.. cluster.Replicas.Where(one => one.Id != _self.Id && cluster.HasVote(one.Id))];
        if (others.FirstOrDefault(replica => replica.Remote.Equals(_self.Remote)) is { } owner)
        {
            throw new ConfigurationException($"{request.Terms.Address} {_self.Remote} belongs to replica {owner.Id}; "
                + $"choose another ({plan.Source})");
        }

        if (others.Length == 0 && !epoch.Voters.Contains(_self.Id) && !restartsFromSeeds)
        {
            throw new ConfigurationException(
                $"{plan.Source} does not know the address of any voter of {epoch}; join through a voter");
        }

        var settings = SharedSettings.Create(plan.Source, [.. others, _self], cluster.Settings, own);
        if (plan.FindConflict(Deployment.ProtocolOf(settings), _self.Id) is { } conflict)
        {
            throw new ConfigurationException(conflict);
        }

        // One node must form Akka.Cluster after a full restart, even if all nodes with a file have been removed.
        var founder = cluster.HasVote(cluster.Founder) ? cluster.Founder : epoch.Voters[0];
        var peers = others.Select(static replica => replica.Remote).ToImmutableArray();
        var seeds = _saved is not null && _self.Id == founder ? peers.Insert(0, _self.Remote) : peers;
        return Deployment.Of(settings, plan with { Known = cluster, Contacts = seeds });
    }

    private static IEnumerable<KeyValuePair<string, string>> GridOf(ClusterInfo info) =>
        info.Settings.Where(static pair => pair.Key is "grid.fz" or "grid.fn");

    private bool CanOpenJournal(Deployment deployment)
    {
        try
        {
            _ = NodeStores.FindEpoch(deployment, _self);
            return true;
        }
        catch (JournalException)
        {
            return false;
        }
    }

    private void WarnIfOnlyLocal(Address peer)
    {
        if (IsLoopback(_self.Remote) && !IsLoopback(peer))
        {
            output.Warning($"{request.Terms.Address} {_self.Remote} is a loopback address. If {peer} is on another "
                + "machine, use a host name that it can reach");
        }

        static bool IsLoopback(Address node) => new UriBuilder(Uri.UriSchemeHttp, node.Host).Uri.IsLoopback;
    }
}
