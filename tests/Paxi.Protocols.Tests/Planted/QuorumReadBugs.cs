using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;
using Plants = System.Collections.Immutable.ImmutableDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Each of these omits one rule of the reads that a quorum confirms instead of the owner.</summary>
internal static class QuorumReadBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        InSwarm("quorum read that is one slot behind",
            "an acceptor confirms a read although it has a vote in the next slot",
            "a vote taken to be undecided because the acceptor has not heard of its decision",
            Asks(static slot => slot + 1)),
        InSwarm("quorum read from too few acceptors",
            "the answer of the reader's own acceptor counts for all",
            "a follower that reads locally because it knows of nothing newer",
            Owners(static (right, context) => Props.Create(() => new SelfConfirmer(right, context)))),
    ];

    /// <summary>
    /// Reads a key although a transaction holds it. The swarm rarely delays a release for long enough, so
    /// <c>QuorumReadTests</c> has a schedule for this bug.
    /// </summary>
    public static Plants IgnoresHolds =>
        Learner(static (right, context) => Props.Create(() => new TieHider(right, context)));

    /// <summary>Changes the slot from which the acceptors are asked to know nothing.</summary>
    public static Plants Asks(Func<long, long> change) => Owners(Seams.Hands(context => context.Sending((_, message) =>
        message is Confirm confirm && IsQuorumRead(confirm)
            ? confirm with { Places = [.. confirm.Places.Select(place => place with { Slot = change(place.Slot) })] }
            : message)));

    private static bool IsQuorumRead(Confirm confirm) => confirm.Places is [{ Ballot.IsZero: true, Slot: > 1 }, ..];

    private static PlantedBug InSwarm(string name, string what, string origin, Plants plants) =>
        new(name, what, origin)
        {
            Checks = [Monotonic, Linearizability, Acknowledged],
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Zones = 3, Nodes = 1, Operations = 600 },
            Seeds = 60,
            Plans = new PlanChange(
                "one zone may fail, and keys stay",
                static plan => plan with
                {
                    Settings = $"{plan.Settings}grid.fz = 1\ngrid.fn = -1\ngrid.rows = off\n"
                        + "steal.adaptive = on\nsteal.policy = null\n",
                }),
            Plants = plants,
        };

    private sealed class SelfConfirmer(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly HashSet<long> _rounds = [];

        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((_, message) =>
        {
            if (message is Confirm confirm && IsQuorumRead(confirm))
            {
                _rounds.Add(confirm.Round);
            }

            return message;
        });

        protected override void OnReceive(object message)
        {
            Pass(message);
            if (message is Confirmed own && own.From == Replica.Self && _rounds.Remove(own.Round))
            {
                Replica.Members.ToList().ForEach(member => Pass(own with { From = member }));
            }
        }
    }

    private sealed class TieHider(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private IActorRef? _router;

        protected override void OnReceive(object message)
        {
            if (message is ExecutedQuery)
            {
                _router = Sender;
                Role.Tell(message, Self);
            }
            else if (message is ExecutedKnown known)
            {
                _router.Tell(known with { Objects = [.. known.Objects.Select(static one => (one.Slot, false))] });
            }
            else
            {
                Pass(message);
            }
        }
    }
}
