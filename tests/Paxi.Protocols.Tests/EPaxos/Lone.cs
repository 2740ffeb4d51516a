using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.EPaxos;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>One replica's agreement, with its links, journal and clock.</summary>
internal sealed class Lone : MinimalActorRef, ILinks, ITimeProvider
{
    /// <param name="members">It is the first of them.</param>
    public Lone(ReplicaId[] members, string settings = "")
    {
        Context = new ReplicaContext
        {
            Self = members[0],
            Quorums = QuorumSystem.Majority(members),
            Epoch = new Epoch(1, [.. members]),
            Links = this,
            Store = new MemoryJournalStore(),
            Journal = this,
            Settings = Reference.Section(ConfigurationFactory.ParseString($"batch.pace = 0ms\n{settings}")),
            StateMachine = static () => Commands.Machine,
            Random = static _ => new SeededRandom(1),
            Observer = NullObserver.Instance,
        };
        Context.Add(EPaxosProtocol.Learner, this);
        Parts = new Agreement(Context, new EPaxosOptions(Context.Settings), this, this);
    }

    public ReplicaContext Context { get; }

    public Agreement Parts { get; }

    /// <summary>A broadcast is to nobody.</summary>
    public List<(ReplicaId? To, IWireMessage Message)> Sent { get; } = [];

    public override ActorPath Path => ActorRefs.Nobody.Path;

    public override IActorRefProvider Provider => throw new NotSupportedException();

    public DateTimeOffset Now => default;

    public TimeSpan MonotonicClock { get; set; }

    public TimeSpan HighResMonotonicClock => default;

    public void Send(ReplicaId to, IWireMessage message) => Sent.Add((to, message));

    public void Broadcast(IWireMessage message) => Sent.Add((null, message));

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is Persist persist)
        {
            Context.Store.Commit(persist.Writes, _ => Parts.Outbox.OnPersisted(new Persisted(persist.Token)));
        }
    }
}
