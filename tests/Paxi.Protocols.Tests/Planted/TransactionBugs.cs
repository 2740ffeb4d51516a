using System.Buffers;
using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.WPaxos;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>What is wrong with the refusals, the stored two-phase commits and the claims of WPaxos's transactions.</summary>
internal static class TransactionBugs
{
    /// <summary>No bug: the learner finds the objects too large for one attempt of four, as if they grew and shrank between the copies of a command.</summary>
    public static PlantedBug Refusals { get; } = OfThree("refusals", "", "", static (right, context) => Props.Create(() => new Cramped(right, context)));

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        OfThree("refusal outside the session", "a transaction whose objects are too large, here one of four, fails whatever became of its other copies",
            "version 0.1.0", static (right, context) => Props.Create(() => new Cramped(right, WithoutSessions(context)))) with
        {
            Checks = [Failed],
        },
        OfThree("home freed before all are released", "who settles a committed transaction releases its first held object only",
            "a coordinator that forgets a transaction before all have its outcome (Mohan, Lindsay and Obermarck, Transaction Management in R*, 1986)",
            static (right, context) => Props.Create(() => new ShortSighted(right, context))) with
        {
            Protocol = TwoPhaseWriter.Protocol,
            Plans = TwoPhaseWriter.Plans,
        },
        OfThree("recovered votes that know too much", "every vote that phase 1 finds is taken to know that the slot before it is decided",
            "the simplest way to recover transactions together",
            Seams.Hands(static context => context.Sending(static (_, message) => KnowAll(message))), WPaxosRoles.Acceptor) with
        {
            Checks = [RolesFail, .. LostCommand],
            Protocol = TwoPhaseWriter.Protocol,
            Plans = TwoPhaseWriter.Plans,
            Seeds = 2_000,
        },
        OfThree("claims that nobody hears", "each transaction steals a shared key, and so aborts its competitor",
            "version 0.7.0", Seams.Hands(static context => context.Sending(WithoutClaims)), WPaxosRoles.Owners) with
        {
            Checks = [Liveness],
            Options = Runs.Busy with { Operations = 20, Faults = FaultChoice.Parse("none") },
            Plans = null,
        },
    ];

    private static PlantedBug OfThree(string name, string what, string origin, Plant plant, string role = WPaxosRoles.Learner) => new(name, what, origin)
    {
        Checks = [Acknowledged, Monotonic, Linearizability, ExactlyOnce, StatesEqual, Liveness],
        Protocol = WPaxosProtocol.WPaxos,
        Options = Runs.Busy,
        Seeds = 300,
        Plans = new PlanChange("seeds with many transactions", static plan => plan.Focus == RunFocus.Transactions ? plan : null),
        Plants = ImmutableDictionary<string, Plant>.Empty.Add(role, plant),
    };

    private static IWireMessage WithoutClaims(ReplicaId? to, IWireMessage message) =>
        message is Claims claims ? claims with { Objects = [] } : message;

    private static IWireMessage KnowAll(IWireMessage message) => message is Promise promise
        ? promise with { Votes = [.. promise.Votes.Select(static vote => vote with { Decided = vote.Place.Slot - 1 })] }
        : message;

    private static ReplicaContext WithoutSessions(ReplicaContext context) =>
        context with { ObjectStates = (machine, limits) => new HastyStates(context.ObjectStates(machine, limits)) };

    private sealed class Cramped(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Random _random = context.Random("cramped");

        protected override void OnReceive(object message) => Pass(message switch
        {
            GroupQuery query when _random.Next(4) == 0 => query with { MaxBytes = 0 },
            _ => message,
        });
    }

    private sealed class HastyStates(ObjectStates right) : ObjectStates
    {
        public override void Refuse(ObjectKey key, Batch batch, ReadOnlySpan<byte> reason, ResultBlocks? results)
        {
            for (var reader = new BatchReader(batch); reader.NextBlock() && reader.NextCommand();)
            {
                results?.Begin(reader.Session);
                results?.Add(reader.Sequence, CommandStatus.Invalid, reason);
            }
        }

        public override void Execute(ReadOnlySpan<ObjectKey> objects, Batch batch, ResultBlocks? results) => right.Execute(objects, batch, results);

        public override IReadOnlyList<ResultBlock> Read(Batch batch) => right.Read(batch);

        public override void WriteObject(ObjectKey key, IBufferWriter<byte> state) => right.WriteObject(key, state);

        public override void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => right.ReadObject(key, state);
    }

    /// <summary>Tells of a commit as if it had two objects.</summary>
    private sealed class ShortSighted(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Dictionary<ObjectKey, IActorRef> _owners = [];

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case ExecutionQuery { Slot: > 0 } query:
                    _owners[query.Object] = Sender;
                    Role.Tell(query, Self);
                    break;
                case ExecutionKnown known:
                    _owners[known.Object].Tell(known.Tie is { Kind: ShareKind.Commit } commit
                        ? known with { Tie = commit with { Places = [.. commit.Places.Take(2)] } }
                        : known);
                    break;
                default:
                    Pass(message);
                    break;
            }
        }
    }
}
