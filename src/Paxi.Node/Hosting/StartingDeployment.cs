using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Quorums;
using Paxi.Node.Common;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>Checks the configuration file of replicas that are about to start.</summary>
internal static class StartingDeployment
{
    /// <summary>
    /// Accepts configured quorums that are impossible for the configured replicas only if every journal stores a
    /// placement, which replaces them.
    /// </summary>
    /// <param name="joins">Whether the replicas get their rules from a running cluster.</param>
    /// <inheritdoc cref="Deployment.Of(PaxiSettings)" path="/exception"/>
    public static Deployment Of(PaxiSettings settings, IEnumerable<ReplicaAddress> replicas, bool joins)
    {
        settings = replicas.Select(static replica => replica.Id).Aggregate(settings, StoredGrid.ApplyTo);
        try
        {
            var deployment = Deployment.Of(settings);
            if (!joins)
            {
                deployment.Start.CheckBootstrap(deployment.Protocol, settings);
            }

            return deployment;
        }
        catch (ConfigurationException fault) when (fault.InnerException is QuorumException
            && KnownProtocols.Named(settings.Algorithm) is { Promises.PlacementRules: true })
        {
            var deployment = Deployment.Of(settings, StartPlan.FromList(settings.Ids) with { HasPlacement = true });
            if (replicas.All(replica => NodeStores.FindEpoch(deployment, replica) is { HasPlacement: true }))
            {
                return deployment;
            }

            throw;
        }
    }
}
