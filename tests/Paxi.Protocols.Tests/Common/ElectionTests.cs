using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.Tests.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Common;

/// <summary>The election alone, in a role that does nothing else. Its replica has promised ballot 4 of 1.2.</summary>
public sealed class ElectionTests() : RoleSpec(
    PaxosRoles.Leader, "election-timeout = 1s, retransmit-interval = 100ms", protocol: new ElectionOnly())
{
    private static readonly Ballot s_own = Ballot(5, First);

    [Fact]
    public void A_quorum_wins_only_with_the_own_promise_and_then_the_timers_stop()
    {
        Tell(ElectionDue.Instance);
        Assert.Equal(s_own, Assert.Single(Sent<Prepare>(Second)).Ballot);
        Receive(PromiseOf(Second));
        Receive(PromiseOf(Third));
        Receive(PromiseOf(First) with { Ballot = Ballot(4, First) });
        Receive(PromiseOf(new ReplicaId(9, 9)));
        Assert.Equal("Candidate", Status("state"));

        Receive(PromiseOf(First));
        Forget();
        Advance(5_000);
        Assert.Equal("Leader", Status("state"));
        Assert.Empty(Sent<Prepare>());
    }

    [Fact]
    public void Only_the_silent_are_asked_again_until_the_timeout()
    {
        Tell(ElectionDue.Instance);
        Receive(PromiseOf(Second));
        Forget();
        Advance(950);
        Assert.Empty(Sent<Prepare>(Second));
        Assert.Equal(9, Sent<Prepare>(Third).Count);
        Assert.Empty(Told<StandDown>());

        Advance(1_100);
        Assert.True(Assert.Single(Told<StandDown>()).Lost);
        Assert.Equal(("Follower", "1"), (Status("state"), Status("stepped_down")));
    }

    [Fact]
    public void Each_chunk_of_a_promise_restarts_the_timeout()
    {
        Tell(ElectionDue.Instance);
        for (var slot = 1; slot <= 5; slot++)
        {
            Advance(900);
            Forget();
            LogEntry[] votes = [new(slot, Ballot(4, Second), Batch("x"))];
            Receive(PromiseOf(Second) with { FirstSlot = slot, IsLast = false, Entries = votes });
            Assert.Equal(slot + 1, Assert.Single(Sent<Prepare>(Second)).FirstSlot);
        }

        Assert.Equal("Candidate", Status("state"));
    }

    [Fact]
    public void A_candidate_that_lags_catches_up_and_asks_from_there()
    {
        Tell(ElectionDue.Instance);
        Forget();
        Receive(PromiseOf(Second) with { Truncated = 7, Decided = 9 });
        Assert.Equal(new CommitSeen(9, Second), Assert.Single(Told<CommitSeen>()));

        Tell(new LearnedTo(9));
        Assert.Equal(10, Assert.Single(Sent<Prepare>(Second)).FirstSlot);
    }

    [Fact]
    public void A_rejection_loses_the_election_and_the_next_ballot_is_higher()
    {
        Tell(ElectionDue.Instance);
        Receive(new Reject(Second, s_own, Ballot(8, Third)));
        Assert.True(Assert.Single(Told<StandDown>()).Lost);

        Forget();
        Tell(ElectionDue.Instance);
        Assert.Equal(Ballot(9, First), Assert.Single(Sent<Prepare>(Second)).Ballot);
    }

    [Fact]
    public void A_leader_steps_down_when_its_own_ballot_loses_the_quorum()
    {
        Win();
        Tell(new ContactLost(Ballot(3, First)));
        Assert.Equal("Leader", Status("state"));
        Tell(new ContactLost(s_own));
        Assert.False(Assert.Single(Told<StandDown>()).Lost);
    }

    [Fact]
    public void Nobody_leads_or_campaigns_while_installing_a_snapshot()
    {
        Win();
        Tell(new Installing(true));
        Tell(ElectionDue.Instance);
        Assert.Equal(("Follower", "1"), (Status("state"), Status("stepped_down")));
        Assert.Equal(2, Told<StandDown>().Count);

        Tell(new Installing(false));
        Tell(ElectionDue.Instance);
        Assert.Equal([false, true], Told<Eligible>().Select(static told => told.IsEligible));
        Assert.Equal("Candidate", Status("state"));
    }

    [Fact]
    public void Without_a_ballot_left_it_asks_nobody_and_the_detector_watches_again()
    {
        World.IsExpected = static failure => $"{failure}".Contains("no ballot is left", StringComparison.Ordinal);
        Receive(new Reject(Second, s_own, Ballot(Actors.Ballot.LargestCounter - 1, Third)));
        Tell(ElectionDue.Instance);
        Assert.Empty(Sent<Prepare>());
        Assert.True(Assert.Single(Told<StandDown>()).Lost);
    }

    private static Promise PromiseOf(ReplicaId from) => new(from, s_own, 1, IsLast: true, 0, 0, []);

    private void Win()
    {
        Tell(ElectionDue.Instance);
        Receive(PromiseOf(First));
        Receive(PromiseOf(Second));
    }

    private sealed class Host : RoleActor, IElectionHost
    {
        private readonly Election _election;
        private int _steppedDown;

        public Host(ReplicaContext context) =>
            _election = new Election(this, context, PaxosOptions.Create(context.Settings), PaxosRoles.Log, Context);

        public Ballot Promised => Ballot(4, Second);

        public IWireMessage Prepare(Ballot ballot, long firstSlot) => new Prepare(First, ballot, firstSlot);

        public void OnCampaign(Ballot ballot) => _election.BeginPhase1(1);

        public void OnSteppedDown() => _steppedDown++;

        protected override RoleStatus Status() =>
            StatusOf(PaxosRoles.Leader, ("state", _election.State), ("stepped_down", _steppedDown));

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case RolesStarted:
                    _election.Start(isNew: false);
                    break;
                case Promise promise:
                    _election.OnPromise(promise);
                    _election.TryWin();
                    break;
                case Reject reject:
                    _election.OnRejected(reject.Promised);
                    break;
                case LearnedTo learned:
                    _election.OnCaughtUp(learned.Slot);
                    break;
                case var _ when !_election.Handle(message):
                    Unhandled(message);
                    break;
            }
        }
    }

    private sealed class ElectionOnly : IProtocol
    {
        private readonly PaxosProtocol _paxos = new();

        public string Name => _paxos.Name;

        public ProtocolPromises Promises => _paxos.Promises;

        public IReadOnlyList<RoleDefinition> Roles =>
        [
            new(PaxosRoles.Leader, static context => Props.Create(() => new Host(context))),
            .. _paxos.Roles.Where(static role => role.Name != PaxosRoles.Leader),
        ];

        public string ProposerRole => _paxos.ProposerRole;

        public bool ProposesAnywhere => false;

        public string ReaderRole => _paxos.ReaderRole;

        public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
            _paxos.CreateQuorums(members, settings);

        public void RegisterMessages(WireRegistry registry) => _paxos.RegisterMessages(registry);

        public void Validate(ReplicaContext context) => _paxos.Validate(context);
    }
}
