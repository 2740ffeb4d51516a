using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;
using Plants = System.Collections.Immutable.ImmutableDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>
/// Each of these omits one rule of the owner leases. <c>LeaseCounterexampleTests</c> has a schedule with a stale read
/// for each. The swarm must also find those in <see cref="All"/>.
/// </summary>
internal static class OwnerLeaseBugs
{
    public static Plants ThiefDoesNotWait => Sends<Promise>(static promise => promise with { Holders = default });

    public static Plants LossesAreNotReported => Sends<Renewed>(static renewed => renewed with { Lost = [] });

    public static Plants StreamIsIgnored => Sends<Renewed>(static renewed => renewed with { Stream = 1 });

    public static Plants RestartedAcceptorListsNobody => ListsAfterStart(VoteSet.Empty);

    public static Plants FormerMembersAreNotListed => ListsAfterStart(VoteSet.All(VoteSet.MaxMembers - 1));

    public static Plants DriftIsIgnored =>
        Owners(Seams.Hands(static context => context.WithSettings("lease.max-drift = 0")));

    public static Plants ExecutedBallotIsIgnored =>
        Learner(static (right, context) => Props.Create(() => new BallotHider(right, context)));

    public static Plants LeaseNeedsNoNewSlot =>
        Owners(static (right, context) => Props.Create(() => new ReadOnlyHolder(right, context)));

    public static Plants LeaseCountsFromTheAnswer =>
        Owners(static (right, context) => Props.Create(() => new LateCounter(right, context)));

    public static Plants ThiefRecoversWhileWaiting =>
        Owners(static (right, context) => Props.Create(() => new EarlyRecoverer(right, context)));

    public static Plants RouterMissesThePromise =>
        Owners(static (right, context) => Props.Create(() => new UninformedRouter(right, context)));

    public static Plants ConfirmRecordsNothing =>
        Acceptor(static (right, context) => Props.Create(() => new ForgetfulConfirmer(right, context)));

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        InSwarm(ThiefDoesNotWait, "thief that does not wait for a lease",
            "a new owner writes at once, while the previous one still reads under its lease"),
        InSwarm(ExecutedBallotIsIgnored, "previous owner found by votes alone",
            "a thief that has executed all slots gets no votes, and concludes that there is no lease to wait for"),
    ];

    private static PlantedBug InSwarm(Plants plants, string name, string what) =>
        new(name, what, "a lease that its holder uses for longer than the others honor it")
        {
            Checks = [Monotonic, Linearizability],
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Operations = 600, Faults = FaultChoice.Parse("swarm,leases") },
            ReadsByLease = true,
            Seeds = 60,
            Plants = plants,
        };

    private static Plants Sends<T>(Func<T, T> change)
        where T : IWireMessage =>
        Acceptor(Seams.Hands(context => context.Sending((_, message) => message is T sent ? change(sent) : message)));

    private static Plants ListsAfterStart(VoteSet members) => Sends<Promise>(promise =>
        promise.Holders == LeaseHolders.Everybody ? promise with { Holders = new LeaseHolders(members) } : promise);

    private sealed class BallotHider(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            var asker = Sender;
            var sender = message is ExecutionQuery ? Context.ActorOf(Props.Create(() => new Relay(asker))) : asker;
            Role.Tell(message, sender);
        }

        private sealed class Relay(IActorRef asker) : UntypedActor
        {
            protected override void OnReceive(object message)
            {
                asker.Tell((ExecutionKnown)message with { Ballot = default });
                Context.Stop(Self);
            }
        }
    }

    /// <summary>Offers reads in place of the actor of the only object, and claims a new slot.</summary>
    private sealed class ReadOnlyHolder(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private Place? _owned;

        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((_, message) =>
        {
            _owned = message is Confirm { Places: [{ Ballot.IsZero: false } place] } ? place : _owned;
            return message;
        });

        protected override void OnReceive(object message) =>
            Pass(message is Propose { Mode: ReadMode.Leader } read && _owned is { } place
                ? new OfferRead(place, new(read.Batch, read.Asked, 0, true) { Mode = read.Mode }, HasNewSlot: true)
                : message);
    }

    private sealed class LateCounter(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message) => Pass(
            message is Renewed renewed ? renewed with { SentAt = Context.System.Scheduler.MonotonicClock } : message);
    }

    /// <summary>Among three replicas, the promise of a peer wins phase 1.</summary>
    private sealed class EarlyRecoverer(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            Pass(message);
            if (message is Promise { Votes: [var vote] } promise && promise.From != Replica.Self)
            {
                var again = vote with { Place = vote.Place with { Ballot = promise.Ballot } };
                Replica.Links.Send(promise.From, new Accepts(Replica.Self, 0, 1, [again], []));
            }
        }
    }

    private sealed class UninformedRouter(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            if (message is not BallotSeen)
            {
                Pass(message);
            }
        }
    }

    /// <summary>Asks the acceptor with the zero ballot, and keeps only the refusals for higher ballots.</summary>
    private sealed class ForgetfulConfirmer(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Queue<Confirm> _asked = new();

        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((_, message) =>
            message is Confirmed answer && _asked.Dequeue().Places is var places
                ? answer with { Refused = [.. answer.Refused.Where(one => one.Promised > places[one.Index].Ballot)] }
                : message);

        protected override void OnReceive(object message)
        {
            if (message is Confirm confirm)
            {
                _asked.Enqueue(confirm);
                message = confirm with { Places = [.. confirm.Places.Select(AsAbsent)] };
            }

            Pass(message);
        }

        private static Place AsAbsent(Place place) => new(place.Object, Ballot: default, Slot: 1);
    }
}
