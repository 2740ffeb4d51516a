using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.HPaxos;
using Paxi.Protocols.Paxos;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Wrong fast paths, and wrong ways back from them.</summary>
internal static class HPaxosBugs
{
    private static readonly PlanChange s_eager = new("ballots open again at once", static plan => plan with
    {
        Settings = $"{plan.Settings}protocol.hpaxos {{ reopen-after = 0ms, fast-quorum = smallest }}\n",
    });

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("the own promise as phase 1", "a coordinator asks nobody but itself, although majorities decide",
            "Paxi's hpaxos has that phase 1, which is sound only while every decision needs all replicas")
        {
            Protocol = new HPaxosProtocol(),
            Checks = LostCommand,
            Plans = s_eager,
            FirstSeed = 5,
            Quorums = static right => new UncheckedQuorums(right, phase1: static votes => !votes.IsEmpty, phase2: null),
        },
        new("a majority as fast quorum", "three of five equal votes decide an open slot",
            "Howard et al., Fast Flexible Paxos (2021): two fast quorums and a phase-1 quorum must have a member in common")
        {
            Protocol = new HPaxosProtocol(),
            Checks = [Quorum],
            Options = Runs.Five,
            Plans = s_eager,
            Plants = Voter(static (_, context) => VoterActor.Props(context, HPaxosOptions.Create(context) with { FastQuorum = 3 })),
        },
        new("a forced batch passed over", "after a collision the coordinator proposes what it has voted for itself, however many voted for another batch",
            "Lamport, Fast Paxos (2006): a value that a fast quorum may have chosen must be proposed")
        {
            Protocol = new HPaxosProtocol(),
            Checks = LostCommand,
            Options = Runs.Five,
            Plans = s_eager,
            Plants = Voter(static (right, context) => Props.Create(() => new PartialCoordinator(right, context))),
        },
        new("a second fast vote", "a replica answers every offer with a vote, also where it has voted for another",
            "Fast Paxos: an acceptor votes once in a round")
        {
            Protocol = new HPaxosProtocol(),
            Checks = [OneValue],
            Plans = s_eager,
            Plants = Voter(static (right, context) => Props.Create(() => new DoubleVoter(right, context))),
        },
        new("fast votes of no slot", "the votes in a promise are of no slot, so the coordinator finds none",
            "Paxi's hpaxos leaves the slot out of its promise")
        {
            Protocol = new HPaxosProtocol(),
            Checks = LostCommand,
            Plans = s_eager,
            Plants = Voter(Seams.Hands(static context => context.Sending(static (_, message) =>
                message is Promise promise ? promise with { Entries = [], IsLast = true } : message))),
        },
    ];

    private static ImmutableDictionary<string, Plant> Voter(Plant plant) =>
        ImmutableDictionary<string, Plant>.Empty.Add(HPaxosProtocol.Role, plant);

    private abstract class KnowsVotes(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected Votes Votes { get; } = new(context);

        protected override ReplicaContext Change(ReplicaContext context) => context with { Observer = Votes };

        /// <summary>What this replica has voted for in the same slot and ballot.</summary>
        protected Batch? OwnVoteBeside(LogEntry other) =>
            Votes.From(other.Slot).FirstOrDefault() is var own && own.Ballot == other.Ballot ? own.Batch : null;
    }

    private sealed class PartialCoordinator(RoleDefinition right, ReplicaContext context) : KnowsVotes(right, context)
    {
        protected override void OnReceive(object message) => Pass(message is Promise promise
            ? promise with { Entries = [.. promise.Entries.Select(vote => vote with { Batch = OwnVoteBeside(vote) ?? vote.Batch })] }
            : message);
    }

    private sealed class DoubleVoter(RoleDefinition right, ReplicaContext context) : KnowsVotes(right, context)
    {
        protected override void OnReceive(object message)
        {
            if (message is Offer offer && offer.Ballot == Votes.Highest
                && OwnVoteBeside(new LogEntry(offer.Slot, offer.Ballot, offer.Batch)) is not null)
            {
                Votes.Accepted(Replica.Self, "", offer.Slot, offer.Ballot, offer.Batch);
                Replica.Links.Broadcast(new Voted(Replica.Self, offer.Ballot, offer.Slot, BatchDigest.Of(offer.Batch)));
            }

            Pass(message);
        }
    }
}
