using System.Collections.Immutable;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Creates the components of <see cref="EpochsActor"/> from the journal. Each receives only components that were
/// created before it, so their dependencies cannot form a cycle.
/// </summary>
internal sealed class EpochComponents
{
    /// <param name="quorumsOf">The protocol's quorums for a set of voters.</param>
    public EpochComponents(
        IEpochHost host, ReplicaContext context, EpochOptions options,
        Func<ImmutableArray<ReplicaId>, QuorumSystem> quorumsOf)
    {
        var (store, configured, changesMembers) = (context.Store, context.Configured, context.ChangesMembers);
        var isNew = context.FirstStart is not null;
        var past = isNew ? EpochJournal.FindPast(store) : null;
        var (epoch, vote) = EpochJournal.Read(store, context.Epoch, isOpen: isNew);
        var isStored = EpochJournal.Find(store) is not null;
        var state = new EpochState(context.Self, epoch, isStored, context.FirstStart, past, context.UnderRepair);
        var random = context.Random(KernelRoles.Epochs);
        var acceptor = new EpochAcceptor(context.Self, vote);
        var foreignPeers = new ForeignPeers();

        State = state;
        Journal = new(host, state, store, random);
        Journals = new(host, state, options, Journal, Peers, random);
        Leases = new(host, state, options, context.Random("lease"));
        Liveness = new(host, state, options, context.Saturation);
        Echoes = new(host, state, options, Liveness, context.Random("pulse"));
        Heartbeats = new(
            host, state, options, configured, Journal, Peers, Liveness, Echoes, foreignPeers,
            () => context.IsDiskStalled);
        InSync = new(state, options, Peers, Journals, Liveness);
        var electionTimeout = context.Settings.GetTimeSpan("election-timeout");
        var rules = new MembershipRules(host, state, options, quorumsOf, Peers, Journals, InSync);
        Proposer = new(
            host, state, options, acceptor, rules.CanEnd, random, () => context.DiskAllowance(electionTimeout));

        var roles = new RoleControl(host, state, quorumsOf);
        var probe = new QuorumProbe(host, state, options, Journals, rules);
        var report = new LostJournalReport(state, options, store, changesMembers, Journals);
        Conflicts = new(host, state, options, configured, Journal, Journals, foreignPeers, Heartbeats, roles);
        var staged = new StagedState(host, state, store, Journal, () => acceptor.Vote.Epoch);
        var limits = new InitialStateLimits(context, options);
        Fetch = new(host, state, options, staged, limits);
        Bootstrap = new(host, state, options, Journal, Peers, Journals, Heartbeats, roles, staged, limits, Fetch);
        Losses = new(host, state, context.Settings, quorumsOf, Peers);
        Timeout = new(host, state, options, rules);
        var readiness = new ChangeReadiness(host, state, Journals, rules, probe, context.ExpectedVoters);
        Changer = new(host, state, options, InSync, rules, readiness, Losses, Proposer, Removal, Timeout);
        Replacement = new(host, state, options, changesMembers, Journal, report, roles, Changer, Heartbeats);
        Joiners = new(host, state, options, quorumsOf, Peers, Changer);
        Eviction = new(host, state, options, Journals, Liveness, rules, context.Observer);

        Voter = new(host, state, acceptor, Proposer, Peers, Heartbeats, Bootstrap, Fetch, Leases);
        Sweep = new(state);
        Floors = new(host, state, new QuorumProbe(host, state, options, Journals, rules));
        Upgrade = new(host, state, options, Journals, Heartbeats);
        Lift = new(host, state, options, Journals, Peers, Heartbeats);
        var maintenance = new EpochMaintenance(state, options, acceptor, Voter, Journals, Liveness, InSync, rules);
        Planner = new(
            state, Proposer, Changer, Replacement, Bootstrap, Sweep, Upgrade, Floors, maintenance, Lift, Conflicts);
        Missed = new(host, state, options, store, roles);
        Activator = new(host, state, Peers, Heartbeats, roles, Conflicts, Removal, Changer, Missed);
        var adopter = new EpochAdopter(
            host, state, acceptor, Proposer, Liveness, Leases, roles, Conflicts, staged, Activator);
        Learner = new(
            host, state, store, changesMembers, Journal, Proposer, roles, Conflicts, Replacement, Missed, staged,
            adopter);
    }

    public IEpochState State { get; }

    public EpochPeers Peers { get; } = new();

    public PendingRemoval Removal { get; } = new();

    public LocalJournal Journal { get; }

    public MemberJournals Journals { get; }

    public ReadLeases Leases { get; }

    public VoterLiveness Liveness { get; }

    public HeartbeatEchoes Echoes { get; }

    public EpochHeartbeats Heartbeats { get; }

    public InSyncSet InSync { get; }

    public EpochProposer Proposer { get; }

    public ClusterIdConflicts Conflicts { get; }

    public InitialStateFetch Fetch { get; }

    public ClusterBootstrap Bootstrap { get; }

    public LossPlanner Losses { get; }

    public JointTimeout Timeout { get; }

    public MembershipChanger Changer { get; }

    public VoterReplacement Replacement { get; }

    public WaitingJoiners Joiners { get; }

    public VoterEviction Eviction { get; }

    public EpochVoter Voter { get; }

    public SweepEnding Sweep { get; }

    public FloorRaising Floors { get; }

    public UpgradeFinisher Upgrade { get; }

    public ClusterLift Lift { get; }

    public EpochPlanner Planner { get; }

    public MissedSweeps Missed { get; }

    public EpochActivator Activator { get; }

    public EpochLearner Learner { get; }
}
