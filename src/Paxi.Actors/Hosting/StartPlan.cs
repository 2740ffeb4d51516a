using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Hosting;

// Every start takes the same steps, in a server and in an application:
//
//   StartRequest    the settings, the options and the data directory
//   StartDecision   a table that selects the step, and says whether the replica asks for a vote
//   StartPlanner    takes that step, and asks other nodes through the host's IStartNetwork
//   StartPlan       the result, to which a server adds the settings that it inherits
//   ReplicaHost     starts the actors of the plan, and ReplicaVote obtains the vote

/// <summary>The voters, cluster and peers that a replica has found in its <see cref="StartStep"/>.</summary>
/// <param name="Voters">The replicas that a complete <c>paxi.address</c> would list.</param>
internal sealed record StartPlan(StartDecision Decision, ImmutableArray<ReplicaId> Voters)
{
    public StartTerms Terms { get; init; } = StartTerms.OfFile;

    /// <summary>The cluster as another node or the data directory describes it; null if neither does.</summary>
    public ClusterInfo? Known { get; init; }

    /// <summary>Where <see cref="Known"/> comes from, for messages.</summary>
    public string Source { get; init; } = "";

    /// <summary>The epoch of the cluster that the replica joins or inherits from; null for any other start.</summary>
    public Epoch? Reported { get; init; }

    /// <summary>The ID of that cluster, which <see cref="Reported"/> does not carry; 0 for none.</summary>
    public ulong ClusterId { get; init; }

    /// <inheritdoc cref="ClusterInfo.HasJoined"/>
    public bool HasJoined { get; init; }

    /// <summary>Whether the journal has a placement, which replaces the grid of the settings.</summary>
    public bool HasPlacement { get; init; }

    /// <summary>The replicas that become voters together. If it is empty, <see cref="ReplicaVote"/> decides.</summary>
    public ImmutableArray<ReplicaId> JoinWith { get; init; } = [];

    /// <summary>Replicas of the cluster, which are asked for addresses and for a vote.</summary>
    public ImmutableArray<Address> Contacts { get; init; } = [];

    /// <summary>Nodes that are asked only for addresses, because they may host no replica of this cluster.</summary>
    public ImmutableArray<Address> Seeds { get; init; } = [];

    /// <inheritdoc cref="ReplicaStart.HasSeedNodes"/>
    public bool HasSeedNodes { get; init; }

    public NodeSearch? Search { get; init; }

    /// <summary>Whether the replica may start without a vote, and must then neither hear a leader nor lead.</summary>
    public bool MayLackVote => Decision.AsksForVote || Reported is not null;

    /// <summary>The plan of a replica whose settings list these voters, and that was not told to join.</summary>
    public static StartPlan FromList(ImmutableArray<ReplicaId> voters) =>
        new(StartDecision.Of(new StartFacts { ListsCluster = true }), voters);

    /// <summary>The plan for a cluster that another node or the saved copy has described.</summary>
    /// <param name="cluster">It must include an epoch.</param>
    public StartPlan Into(ClusterInfo cluster, ReplicaId self)
    {
        var epoch = cluster.Epoch!;
        var isLeaving = epoch.Before.Except(epoch.Voters).Contains(self);
        var isArriving = epoch is { IsJoint: true, Number: > 1 } && epoch.Voters.Except(epoch.Before).Contains(self);
        var voters = isLeaving ? epoch.Before : epoch.Voters;
        return this with
        {
            Known = cluster,
            ClusterId = cluster.Deployment,
            Reported = isArriving ? ReplicaVote.Settled(epoch) : epoch,
            Voters = Decision.AsksForVote && !cluster.HasVote(self) ? [.. voters.Union(JoinWith).Order()] : voters,
        };
    }

    /// <summary>Why a replica with this protocol cannot run in the described cluster; null if it can.</summary>
    public string? FindConflict(IProtocol protocol, ReplicaId self)
    {
        var algorithm = Known!.Settings.GetValueOrDefault("algorithm") ?? Reference.Section().GetString("algorithm");
        if (algorithm != protocol.Name)
        {
            return $"{Source} runs {algorithm}, not {protocol.Name}; {Terms.HowToMatchProtocol}";
        }

        return Decision.AsksForVote && !Known.HasVote(self) && !protocol.ChangesMembers
            ? $"{Terms.Id} {self} is not a voter, and {algorithm} cannot change its members ({Source})"
            : null;
    }

    /// <summary>Also checks the protocol's settings, as seen by the given voter.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid, or does not fit the voters.</exception>
    public QuorumSystem CreateQuorums(
        IProtocol protocol, PaxiSettings settings, ReplicaId voter, Func<IStateMachine> machine) =>
        WithConfigurationErrors(settings, () =>
        {
            QuorumSystem quorums;
            try
            {
                quorums = ProtocolQuorums.Create(protocol, Voters, settings.Section);
            }
            catch (QuorumException) when (HasPlacement)
            {
                quorums = ProtocolQuorums.Create(protocol, Voters, ConfiguredPlacement.WithoutGrid(settings.Section));
            }

            ProtocolQuorums.RequireSafe(protocol, quorums);
            ProtocolCheck.Run(protocol, voter, quorums, settings.Section, machine);
            return quorums;
        });

    /// <summary>Call it for an empty journal.</summary>
    /// <exception cref="ConfigurationException">The initial voters cannot satisfy a placement rule.</exception>
    public void CheckBootstrap(IProtocol protocol, PaxiSettings settings) => WithConfigurationErrors(
        settings, () => MayLackVote ? null : ConfiguredPlacement.ForBootstrap(protocol, Voters, settings.Section));

    private T WithConfigurationErrors<T>(PaxiSettings settings, Func<T> check)
    {
        try
        {
            return check();
        }
        catch (ArgumentException fault)
        {
            var problem = $"{fault.Message.ReplaceLineEndings(" ")} ({settings.Source})";
            throw new ConfigurationException(fault switch
            {
                QuorumException when Known?.InitialVoters is not null => $"{problem}; {StartAdvice.ForQuorums(Voters)}",
                QuorumException when Reported is not null && Voters.Except(Reported.Members).Any() =>
                    $"{string.Join(", ", Voters)} cannot be the voters: {problem}; use {Terms.With} to name the other "
                    + "replicas that join with this one",
                _ => problem,
            }, fault);
        }
    }
}
