using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Dynamo;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>What goes wrong where replicas promise no more than to converge and to keep concurrent writes.</summary>
internal static class DynamoBugs
{
    private const string Survive = "versions survive";
    private const string Converge = "replicas converge";

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Of("last writer in the place of siblings", "of concurrent writes with a context only the latest is passed on",
            "Dynamo (2007), section 4.4: what was put into a cart must not be lost",
            Passing(static siblings => siblings.Take(1))),
        Of("version vector without dots", "a write replaces all that its coordinator took before, read or not",
            "Preguiça et al., Dotted Version Vectors (2010): two clients that write through one server",
            Passing(static siblings => siblings.DistinctBy(static sibling => sibling.Dot.Writer))),
        Of("version without its value", "owners get the right versions, and each as a deletion", "a judge that compares versions alone misses it",
            Passing(static siblings => siblings.Select(static sibling => sibling with { Command = [] }))),
        Of("hint counted twice", "a stand-in's answer counts for itself and for an owner",
            "Dynamo, section 4.6: W counts disks",
            (right, context) => Props.Create(() => new DoubleCounter(right, context))) with { Plans = With(n: 2, w: 2) },
        Of("hint dropped before the acknowledgement", "a stand-in takes what it has sent for delivered",
            "Dynamo, section 4.6: a hint goes once the transfer has succeeded",
            Forging(static (to, message) => message is Transfer sent ? new Lacks(to, sent.Round, []) : null)) with
        {
            Plans = With(n: 1, w: 1),
        },
        Of("virtual nodes taken for replicas", "a key's owners are those of the next N points of the ring, distinct or not",
            "Dynamo, section 4.3: the preference list skips positions",
            static (_, context) => DynamoActor.Props(
                context, new DynamoOptions(context.Settings) { RingOf = static voters => new RingOfPoints(voters) })),
        Of("writers counted from zero after a restart",
            "a replica that has handed a key off writes it again under the old name, and so claims versions that it has not",
            "a counter that starts anew, in any version vector",
            (right, context) => Props.Create(() => new Repeater(right, context))) with
        {
            Options = Runs.Five with { Faults = FaultChoice.Parse("crash") },
            FirstSeed = 44,
        },
        Of("version said to be stored before the sync", "a replica tells of a version that its disk may still lose",
            "Dynamo, section 6.1: buffered writes trade durability for speed",
            (right, context) => Props.Create(() => new EagerRole<WriteQueue.Syncing>(right, context))) with
        {
            Options = Runs.Three with { Faults = FaultChoice.Parse("crash,slowdisk") },
        },
        Of("read that asks no owner", "whoever is asked answers by what it has itself", "Paxi's dynamo",
            Forging(static (to, message) => message is Fetch fetch ? new Fetched(to, fetch.Entries) : null)),
        Of("write that waits for nobody", "a write is acknowledged when it is sent", "Paxi's dynamo has no W",
            Forging(static (to, message) =>
                message is Store store ? new Stored(to, [.. store.Entries.Select(static entry => entry.Request ?? 0)]) : null)),
        Of("owners that never compare", "what an owner has missed stays missing until somebody reads it",
            "Paxi's dynamo repairs nothing; Dynamo, section 4.7",
            Forging(static (to, message) => message is Compare roots ? new Lacks(to, roots.Round, []) : null)) with
        {
            Options = Runs.Three,
        },
    ];

    private static PlantedBug Of(string name, string what, string origin, Plant plant) => new(name, what, origin)
    {
        Checks = [Survive, Converge],
        Protocol = new DynamoProtocol(),
        Options = Runs.Five,
        Plants = ImmutableDictionary<string, Plant>.Empty.Add(DynamoProtocol.Registers, plant),
    };

    private static PlanChange With(int n, int w) => new($"n = {n}, w = {w}", plan => plan with
    {
        Settings = $"{plan.Settings}protocol.dynamo.n = {n}\nprotocol.dynamo.r = 1\nprotocol.dynamo.w = {w}\n",
    });

    /// <summary>Only these siblings go to others, under the vector of all.</summary>
    private static Plant Passing(Func<Sibling[], IEnumerable<Sibling>> some) => Seams.Hands(context => context.Sending(
        (_, message) => message is not Store store ? message : new Store(store.From,
        [
            .. store.Entries.Select(entry => entry with { Versions = new(entry.Versions!.Seen, [.. some(entry.Versions.Siblings)]) }),
        ])));

    /// <summary>The role has this answer as soon as it has asked.</summary>
    private static Plant Forging(Func<ReplicaId, IWireMessage, IWireMessage?> answer) => Seams.Hands(context => context.Sending(
        (to, message) =>
        {
            if (answer(to!.Value, message) is { } forged)
            {
                context.Links.Send(context.Self, forged);
            }

            return message;
        }));

    private sealed class RingOfPoints(ImmutableArray<ReplicaId> voters) : Ring(voters, 8)
    {
        public override ReplicaId[] PreferenceList(int partition) => [.. Clockwise(partition)];
    }

    private sealed class DoubleCounter(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Dictionary<(ReplicaId StandIn, long Request), ReplicaId> _hints = [];

        protected override ReplicaContext Change(ReplicaContext context)
        {
            var placement = new Placement(context, new DynamoOptions(context.Settings));
            return context.Sending((to, message) =>
            {
                foreach (var entry in (message as Store)?.Entries ?? [])
                {
                    var list = placement.New(Ring.PartitionOf(entry.Object));
                    if (!list.Owners.Contains(context.Quorums.IndexOf(to!.Value)))
                    {
                        _hints[(to.Value, entry.Request ?? 0)] = context.Members[list.Members[0]];
                    }
                }

                return message;
            });
        }

        protected override void OnReceive(object message)
        {
            Pass(message);
            foreach (var request in (message as Stored)?.Requests ?? [])
            {
                if (_hints.Remove((((Stored)message).From, request), out var owner))
                {
                    Pass(new Stored(owner, [request]));
                }
            }
        }
    }

    /// <summary>Coordinates all that it is asked, as it rightly does when no owner answers, so that the bug shows soon.</summary>
    private sealed class Repeater(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override ReplicaContext Change(ReplicaContext context) =>
            context with { Random = name => new NoWriters(context.Random(name)) };

        protected override void OnReceive(object message) =>
            Pass(message is Propose propose ? propose with { Hops = GatewayActor.MaxHops } : message);

        private sealed class NoWriters(Random right) : Random
        {
            public override long NextInt64(long maxValue) => maxValue == 1L << 32 ? 0 : right.NextInt64(maxValue);
        }
    }
}
