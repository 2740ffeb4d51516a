using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Wrong reads outside the log.</summary>
internal static class ReaderBugs
{
    private static readonly ImmutableArray<string> s_stale = [Monotonic, Linearizability];

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("leader read without a lease", "a replica answers leader reads for as long as it believes to lead",
            "Paxi's read mode `leader`; etcd before 3.0 and others, as Jepsen found: a deposed leader answers from the past")
        {
            Checks = s_stale,
            ReadsByLease = true,
            Seeds = 300,
            Plants = Reader((right, context) => Props.Create(() => new TrustingReader(right, context))),
        },
        new("lease that ignores drift", "the leader counts on its lease for as long as the followers grant it, each on its own clock",
            "Gray and Cheriton, Leases (1989), section 5: clocks that run apart")
        {
            Checks = s_stale,
            Options = Runs.Busy,
            ReadsByLease = true,
            Seeds = 30000,
            Plans = new PlanChange(
                "leases as long as an election, clocks as far apart as the bound of 30 % lets them be, a leader cut off", LongLeasesOnSkewedClocks),
            Plants = Role(KernelRoles.Detector, Seams.Hands(context => context.WithSettings("lease.max-drift = 0"))),
        },
        new("lease by the wall clock", "the leader looks at the time of day to tell whether its lease runs",
            "a clock that is set back while a lease runs")
        {
            Checks = s_stale,
            ReadsByLease = true,
            Seeds = 3000,
            Plants = Reader((right, context) => Props.Create(() => new WallClockReader(right, context))),
        },
        new("lease on a clock that stands still", "a leader counts on its lease though its machine is stopped and goes on without knowing of it",
            "a virtual machine that its hypervisor pauses or moves; what Gray and Cheriton, Leases (1989), section 5, ask of clocks is not given there")
        {
            Checks = s_stale,
            Options = Runs.Three with { Operations = 400, Clients = 40 },
            ReadsByLease = true,
            Seeds = 1000,
            Plans = new PlanChange("a machine is suspended", static plan => plan.Events.Any(static fault => fault is SuspendEvent) ? plan : null),
            Plants = new[] { PaxosRoles.Acceptor, PaxosRoles.Reader, KernelRoles.Detector }.ToImmutableDictionary(static role => role, static _ => Seams.Hands(WithLeases)),
        },
        new("lease read before the barrier", "a new leader answers reads before it has executed what its predecessors may have decided",
            "Ongaro's thesis, section 6.4: a leader commits a no-op of its term before it answers reads")
        {
            Checks = s_stale,
            ReadsByLease = true,
            Seeds = 500,
            Plants = Reader((right, context) => Props.Create(() => new ReaderOf(right, context, WithoutBarrier))),
        },
        new("read that nobody confirms", "a leader answers reads without asking whether anybody has promised a higher ballot",
            "reads kept out of the log, in Ongaro's thesis, section 6.4: the round of heartbeats before the answer left out")
        {
            Checks = s_stale,
            Options = Runs.Busy,
            Seeds = 300,
            Plants = Role(PaxosRoles.Leader, (right, context) => Props.Create(() => new TrustingLeader(right, context))),
        },
        new("quorum read without the rinse", "a quorum read is answered from the present state, without waiting for the highest slot that the quorum reported",
            "Charapko et al., Linearizable Quorum Reads in Paxos (2019), section 3: the rinse left out")
        {
            Checks = s_stale,
            Plants = Reader((right, context) => Props.Create(() => new ReaderOf(right, context, WithoutSlot))),
        },
        new("quorum read of one", "a quorum read is content with one answer",
            "reads from any replica, as a register that is read without a quorum (Attiya et al. 1995)")
        {
            Checks = s_stale,
            Plants = Reader(Seams.Hands(context => context with { Quorums = new UncheckedQuorums(context.Quorums, votes => !votes.IsEmpty, phase2: null) })),
        },
        new("quorum read that asks once", "a quorum read asks its acceptors once, and waits for ever for the one that does not answer",
            "Paxi's quorum-read client hangs when one replica errs")
        {
            Checks = [Liveness],
            Plants = Reader(Seams.Hands(context => context.WithSettings("retransmit-interval = 600s\nelection-timeout = 600s"))),
        },
        new("lease kept after a transfer", "a leader releases its followers from the lease, but keeps using it",
            "a leadership transfer that lets the successor win early, but does not end the lease first")
        {
            // Followers ignore a ballot that was given up, so they may also be left without a leader.
            Checks = [.. s_stale, Liveness],
            Options = Runs.Busy with { Faults = FaultChoice.Parse("transfer") },
            ReadsByLease = true,
            Seeds = 300,
            Plants = Role(PaxosRoles.Leader, (right, context) => Props.Create(() => new LeaseKeeper(right, context))),
        },
    ];

    /// <summary>
    /// Leases as long as an election takes at least, the longest that are allowed, where one clock is as slow and another as fast as the bound
    /// lets them be, none stands still, and the leader is cut off. With less of it, the moment for which two replicas would lead is over before anybody asks.
    /// </summary>
    private static FaultPlan? LongLeasesOnSkewedClocks(FaultPlan plan)
    {
        var drifts = plan.Events.OfType<ClockEvent>().Where(clock => clock.At == TimeSpan.Zero).Select(clock => clock.DriftPartsPerMillion).ToList();
        var settings = ConfigurationFactory.ParseString(plan.Settings);
        var isSkewed = drifts.Contains(-300_000) && drifts.Contains(300_000);
        return isSkewed && plan.Events.Any(fault => fault is LeaderPartitionEvent) && !settings.HasPath("ephemeral-leader")
            ? plan with { Events = [.. plan.Events.Where(static fault => fault is not SuspendEvent)], Settings = $"{plan.Settings}lease.duration = {settings.GetString("election-timeout")}\n" }
            : null;
    }

    private static ReplicaContext WithLeases(ReplicaContext context) => context.WithSettings($"lease.duration = {context.Settings.GetString("election-timeout")}");

    private static ImmutableDictionary<string, Plant> Role(string role, Plant plant) => ImmutableDictionary<string, Plant>.Empty.Add(role, plant);

    private static ImmutableDictionary<string, Plant> Reader(Plant plant) => Role(PaxosRoles.Reader, plant);

    private static object WithoutBarrier(object message) => message is LeadershipWon won ? won with { Barrier = 0 } : message;

    private static object WithoutSlot(object message) => message is ReadAnswer answer ? answer with { Slot = 0 } : message;

    private sealed class ReaderOf(RoleDefinition right, ReplicaContext context, Func<object, object> read) : Interposer(right, context)
    {
        protected override void OnReceive(object message) => Pass(read(message));
    }

    /// <summary>Every question whether it leads still is answered with yes, by everybody and at once.</summary>
    private sealed class TrustingLeader(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override ReplicaContext Change(ReplicaContext context)
        {
            var self = Self;
            return context.Sending((to, message) =>
            {
                if (message is not Confirm confirm)
                {
                    return message;
                }

                foreach (var member in to is null ? [] : context.Members)
                {
                    self.Tell(new Confirmed(member, confirm.Ballot, confirm.Round));
                }

                return null;
            });
        }
    }

    private sealed class TrustingReader(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            Pass(message is LeaseExtended extended ? extended with { Until = TimeSpan.MaxValue } : message);
            if (message is LeadershipWon won)
            {
                Role.Tell(new LeaseExtended(won.Ballot, TimeSpan.MaxValue), Self);
            }
        }
    }

    /// <summary>It announces a resignation at once, and leads on until it hears of the successor.</summary>
    private sealed class LeaseKeeper(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private Ballot _led;

        protected override void OnReceive(object message)
        {
            _led = message is ContactChanged changed ? changed.Ballot : _led;
            if (message is TransferLeadership { Target: { } target } && !_led.IsZero)
            {
                Replica.Links.Broadcast(new HandoverNote(Replica.Self, HandoverStep.Resigned, _led, Successor: target));
            }
            else
            {
                Pass(message);
            }
        }
    }

    private sealed class WallClockReader(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private Ballot _ballot;
        private DateTimeOffset _until;

        private static IScheduler Clock => Context.System.Scheduler;

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case LeaseExtended extended:
                    _ballot = extended.Ballot;
                    _until = Clock.Now + (extended.Until - Clock.MonotonicClock);
                    break;
                case ReadRequests { Mode: ReadMode.Leader }:
                    Role.Tell(new LeaseExtended(_ballot, Clock.Now < _until ? TimeSpan.MaxValue : TimeSpan.MinValue), Self);
                    break;
            }

            Pass(message);
        }
    }
}
