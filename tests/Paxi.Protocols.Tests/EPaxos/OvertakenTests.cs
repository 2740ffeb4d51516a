using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>A coordinator whose open instance the others have finished, and which gets it in a snapshot.</summary>
public sealed class OvertakenTests
{
    private static readonly ReplicaId[] Members = [new(1, 1), new(1, 2), new(1, 3)];
    private static readonly Instance Own = new(Members[0], 1);
    private static readonly Frontier Covered = Frontier.Empty.With(Own);

    [Fact]
    public void Its_place_in_the_pipeline_is_free_again() => Assert.False(Overtaken().Parts.Coordinator.IsAsked(Own));

    [Fact]
    public void A_late_vote_leaves_nothing_in_the_journal_below_the_cut()
    {
        var replica = Overtaken();
        var round = replica.Sent.OfType<Checkpoint>().First().Round;
        Array.ForEach(Members, member => replica.Parts.Take(new Checkpointed(member, round, Covered, Covered)));
        replica.Parts.Take(new PreAccepted(Members[1], Own, Frontier.Empty));
        replica.Parts.Outbox.Flush();
        Assert.True(replica.Parts.Table.Cut.Contains(Own));
        Assert.Empty(EPaxosJournal.ReadStates(replica.Context.Store));
    }

    private static Lone Overtaken()
    {
        var replica = new Lone();
        replica.Parts.Coordinator.Begin(hasAskedMajority: false);
        replica.Parts.Coordinator.On(new Propose(Commands.Of(1, new Get("x"))));
        replica.Parts.Coordinator.Fill();
        replica.Parts.Outbox.Flush();
        Assert.True(replica.Parts.Coordinator.IsAsked(Own));
        replica.Parts.OnSnapshot(new SnapshotStored(Covered, Covered));
        return replica;
    }

    /// <summary>One replica's agreement, with its links, journal and clock.</summary>
    private sealed class Lone : MinimalActorRef, ILinks, ITimeProvider
    {
        public Lone()
        {
            Context = new ReplicaContext
            {
                Self = Members[0],
                Quorums = QuorumSystem.Majority(Members),
                Epoch = new Epoch(1, [.. Members]),
                Links = this,
                Store = new MemoryJournalStore(),
                Journal = this,
                Settings = Reference.Section(ConfigurationFactory.ParseString("batch.pace = 0ms")),
                StateMachine = static () => Commands.Machine,
                Random = static _ => new SeededRandom(1),
                Observer = NullObserver.Instance,
            };
            Context.Add(EPaxosProtocol.Learner, this);
            Parts = new Agreement(Context, new EPaxosOptions(Context.Settings), this, this);
        }

        public ReplicaContext Context { get; }

        public Agreement Parts { get; }

        public List<IWireMessage> Sent { get; } = [];

        public override ActorPath Path => ActorRefs.Nobody.Path;

        public override IActorRefProvider Provider => throw new NotSupportedException();

        public DateTimeOffset Now => default;

        public TimeSpan MonotonicClock => default;

        public TimeSpan HighResMonotonicClock => default;

        public void Send(ReplicaId to, IWireMessage message) => Sent.Add(message);

        public void Broadcast(IWireMessage message) => Sent.Add(message);

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is Persist persist)
            {
                Context.Store.Commit(persist.Writes, _ => Parts.Outbox.OnPersisted(new Persisted(persist.Token)));
            }
        }
    }
}
