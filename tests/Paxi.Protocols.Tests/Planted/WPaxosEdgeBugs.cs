using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Tests.WPaxos;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>What shows at the edges of WPaxos only: with large values, many restarts, odd grids, many transactions, faults without an end.</summary>
internal static class WPaxosEdgeBugs
{
    private const string Released = "version 0.1.0";

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        OfThree("promise larger than a frame", "an acceptor tells all its votes for an object in one message",
            $"{Released}, whose chunks ended a vote too late") with
        {
            Checks = [SimulatedNetwork.FrameCheck],
            Seeds = 3000,
            Plans = Only("large values", static plan => plan.Focus == RunFocus.LargeValues),
            Plants = Acceptor(Seams.Hands(static context => context.Sending((_, message) =>
                message is Promise { IsLast: false } promise ? Whole(promise, context) : message))),
        },
        OfThree("size of the votes does not count", "neither the acceptor nor the learner begins a checkpoint by size",
            $"{Released}, in which votes accumulated over restarts until no write was possible") with
        {
            Checks = [VotesBounded],
            Plans = new("checkpoints after 1 KiB", static plan =>
                plan with { Settings = $"{plan.Settings}snapshot.every-slots = 1000\nsnapshot.every-bytes = 1k\n" }),
            Plants = Acceptor(Seams.Hands(WithRareCheckpoints))
                .Add(WPaxosRoles.Learner, Seams.Hands(WithRareCheckpoints)),
        },
        OfThree("dead owner that is waited for", "nobody is suspected, so requests go to an owner that is gone for good",
            "Paxi's WPaxos, which has no failure detector") with
        {
            Checks = [Liveness],
            Plans = Lasts(LastingKind.Down, "replicas stay down"),
            Plants = Owners((right, context) => Props.Create(() => new Unsuspecting(right, context))),
        },
        OfThree("deaf owner that beats", "a replica that hears nobody says that it is there, and keeps its objects", Released) with
        {
            Checks = [Liveness],
            Plans = Lasts(LastingKind.Deaf, "a replica stays deaf"),
            Plants = ImmutableDictionary<string, Plant>.Empty.Add(WPaxosRoles.Peers, Seams.Hands(static context =>
                context.Sending((_, message) => message as PeerHeartbeat ?? new PeerHeartbeat(context.Self, 0, 0)))),
        },
        OfThree("phase 1 by majorities whatever fn", "a majority of a zone will do for phase 1 where fewer than a majority decide",
            "WPaxos, section 2.3: fn + 1 and l - fn go together") with
        {
            Plans = Only("fn = 2", static plan => plan.Settings.Contains("grid.fn = 2", StringComparison.Ordinal)),
            Quorums = static right => new UncheckedQuorums(right, QuorumSystem.Majority(right.Members).IsPhase1Quorum, null),
        },
        OfThree("zones taken for alike", "as many replicas decide in every zone as in the smallest",
            "WPaxos, section 2.3, where every zone has l replicas") with
        {
            Options = Runs.Nine,
            Plans = new PlanChange("zones of unequal size, fz = 0", static plan => plan.ZoneSizes.IsEmpty
                ? null
                : plan with { Settings = $"{plan.Settings}grid.fz = 0\ngrid.fn = -1\ngrid.rows = off\n" }),
            Quorums = LikeTheSmallestZone,
        },
        OfThree("hold told as a no-op", "a promise has the batch of a vote without its share, so a thief undoes a hold",
            "a field that one of several messages leaves out") with
        {
            Checks = [Agreement, Quorum],
            Protocol = TwoPhaseWriter.Protocol,
            Plans = TwoPhaseWriter.Plans,
            Plants = Acceptor(Seams.Hands(static context => context.Sending(static (_, message) => message is Promise promise
                ? promise with { Votes = [.. promise.Votes.Select(static vote => vote.Share?.Kind == ShareKind.Hold ? vote with { Share = null } : vote)] }
                : message))),
        },
        OfThree("commit lost before its releases", "an acceptor that starts does not find a commit that is its last vote for the object",
            "presumed abort, where the commit record is not forced (Mohan, Lindsay and Obermarck, Transaction Management in R*, 1986)") with
        {
            Protocol = TwoPhaseWriter.Protocol,
            Options = Runs.One,
            Plans = TwoPhaseWriter.Plans,
            Plants = Acceptor(Seams.Hands(WithoutLastCommits)),
        },
        OfThree("voter with an empty disk", "a replica that comes back without its promises, votes and states votes at once", Released) with
        {
            Checks = [Promises, OneLeader, .. LostCommand],
            Plants = Acceptor(Seams.Hands(Emptied)).Add(WPaxosRoles.Learner, Seams.Hands(Emptied)),
        },
        OfThree("settlement without an end", "a coordinator never learns whether an object is still tied, so it stays tied",
            $"{Released}, where two that settled took the objects from each other for ever") with
        {
            Checks = [Liveness],
            Protocol = TwoPhaseWriter.Protocol,
            Plans = TwoPhaseWriter.Plans,
            Plants = Learner((right, context) => Props.Create(() => new Unsettling(right, context))),
        },
    ];

    private static PlantedBug OfThree(string name, string what, string origin) => new(name, what, origin)
    {
        Checks = LostCommand,
        Protocol = WPaxosProtocol.WPaxos,
        Seeds = 1000,
    };

    private static PlanChange Only(string what, Func<FaultPlan, bool> has) => new($"seeds with {what}", plan => has(plan) ? plan : null);

    private static PlanChange Lasts(LastingKind kind, string what) => new($"seeds in which {what}", plan => plan.Lasting?.Kind == kind ? plan : null);

    private static ReplicaContext WithRareCheckpoints(ReplicaContext context) =>
        context.WithSettings("snapshot.every-bytes = 64M");

    private static ReplicaContext Emptied(ReplicaContext context) => context.Without(static (_, _) => true);

    private static Promise Whole(Promise promise, ReplicaContext context) => promise with
    {
        IsLast = true,
        Votes =
        [
            .. promise.Votes,
            .. WPaxosJournal.ReadVotes(context.Store)
                .Where(vote => vote.Place.Object == promise.Object && vote.Place.Slot > promise.Votes[^1].Place.Slot)
                .Select(static vote => vote.Proposal),
        ],
    };

    private static UncheckedQuorums LikeTheSmallestZone(QuorumSystem right)
    {
        var zones = right.Members.GroupBy(static member => member.Zone, right.IndexOf).ToArray();
        var enough = (zones.Min(static zone => zone.Count()) / 2) + 1;
        return new UncheckedQuorums(right, null, votes => zones.Any(zone => zone.Count(votes.Contains) >= enough));
    }

    private static ReplicaContext WithoutLastCommits(ReplicaContext context)
    {
        var lost = WPaxosJournal.ReadVotes(context.Store).GroupBy(static vote => vote.Place.Object, static vote => vote.Proposal)
            .Select(static votes => votes.Last()).Where(static vote => vote.Share?.Kind == ShareKind.Commit)
            .Select(static vote => WPaxosJournal.Vote(vote).Key).ToList();
        return context.Without((table, key) => table == WPaxosJournal.VoteTable && lost.Exists(other => other.Span.SequenceEqual(key)));
    }

    /// <summary>Ignores the question that a coordinator asks after each pause of a settlement.</summary>
    private sealed class Unsettling(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            if (message is not TieQuery)
            {
                Pass(message);
            }
        }
    }

    private sealed class Unsuspecting(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            if (message is not PeerSuspected)
            {
                Pass(message);
            }
        }
    }
}
