using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Actor.Internal;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Makes a simulated replica leave unfinished two-phase commits, like a coordinator of an earlier release that stops
/// after its commit. It turns the parts of each joint round into holds and a commit, and delays the commit until the
/// holds are decided. Everything after that is the product's settlement.
/// </summary>
internal sealed class TwoPhaseWriter
{
    /// <summary>The commits that wait for their holds, by the number of their attempt.</summary>
    private readonly Dictionary<long, DelayedCommit> _commits = [];

    /// <summary>For a scenario that takes planted roles. This is no defect.</summary>
    public static PlantedBug Planted { get; } = new("two-phase commits", "", "")
    {
        Checks = [],
        Protocol = WPaxosProtocol.WPaxos,
        Plants = ImmutableDictionary<string, Plant>.Empty.Add(WPaxosRoles.Owners, Seams.Hands(Install)),
    };

    public static IProtocol Protocol { get; } = new PlantedProtocol(Planted);

    /// <summary>The plans of the planted bugs that run in <see cref="Protocol"/>.</summary>
    public static PlanChange Plans { get; } = new(
        "seeds with many transactions, as unfinished two-phase commits",
        static plan => plan.Focus == RunFocus.Transactions ? plan : null);

    /// <summary>Call this each time before the router is created.</summary>
    public static ReplicaContext Install(ReplicaContext context)
    {
        // The next epoch would otherwise propose the parts in the slots and ballots of the holds.
        if (context.KeptFromLastEpoch<StrongBox<RetainedOwners?>>(nameof(RetainedOwners)) is { Value: { } owners } kept)
        {
            kept.Value = owners with { Parts = [] };
        }

        // The replica actor creates the roles.
        var system = InternalCurrentActorCellKeeper.Current!.System;
        SimulatedSystem.Of(system).Intercept = new TwoPhaseWriter().Change;
        return context;
    }

    private Akka.Actor.Envelope Change(IActorRef receiver, Akka.Actor.Envelope envelope)
    {
        if (envelope.Message is PutDone done)
        {
            OnDecided(done.Number);
        }

        if (envelope.Message is not Put { IsJoint: true, Share: { } part } put)
        {
            return envelope;
        }

        // Only the primary's slot has commands.
        if (put.Batch.IsNoOp)
        {
            return new(new Put(put.Number, put.Batch, part with { Kind = ShareKind.Hold }), envelope.Sender);
        }

        var commit = new Put(put.Number, put.Batch, part with { Kind = ShareKind.Commit });
        _commits[put.Number] = new DelayedCommit(receiver, envelope.Sender, commit) { Holds = part.Places.Count - 1 };

        // A message cannot be dropped here, but the owner ignores one that has no attempt's number.
        return new(put with { Number = -1 }, envelope.Sender);
    }

    private void OnDecided(long number)
    {
        if (_commits.TryGetValue(number, out var commit) && --commit.Holds == 0)
        {
            _commits.Remove(number);
            commit.Owner.Tell(commit.Put, commit.Router);
        }
    }

    private sealed record DelayedCommit(IActorRef Owner, IActorRef Router, Put Put)
    {
        /// <summary>The number of undecided holds.</summary>
        public int Holds { get; set; }
    }
}
