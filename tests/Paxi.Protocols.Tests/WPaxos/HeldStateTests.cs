using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The learner sends the state of an object that a transaction holds.</summary>
public sealed class HeldStateTests : ReplicaSpec
{
    private static readonly ReplicaId s_peer = new(1, 2);
    private static readonly ObjectKey s_key = new("k");

    public HeldStateTests()
        : base(WPaxosProtocol.WPaxos, "", [Self, s_peer], new DiskOptions()) => Start();

    /// <summary>The proposer had dropped the result of the delete, so the transaction fitted there.</summary>
    [Theory]
    [InlineData(1_000, 201_000, 202_000)]
    [InlineData(WPaxosWire.MaxPartBytes - 1_000, WPaxosWire.MaxPartBytes - 1_000, WPaxosWire.MaxPartBytes)]
    public void Its_results_are_dropped_only_if_it_would_not_fit_a_frame(int holdBytes, int least, int most)
    {
        Place[] places = [Slot(1) with { Object = new ObjectKey("home") }, Slot(3)];
        var command = Block(3, new Delete("k"));
        var hold = new Share(ShareKind.Hold, new TransactionId(1, 1), places, command, [new byte[holdBytes], default]);
        Proposal[] decided =
        [
            new(Slot(1), Block(1, new Set("k", new byte[200_000]))),
            new(Slot(2), Block(2, new Delete("k"))),
            new(Slot(3), Batch.NoOp, hold),
        ];
        Tell(new ExecuteDecided(decided, IsOwn: false));
        Tell(new StateRequest(s_peer, [Slot(0)]));
        Assert.InRange(Assert.Single(Take<ObjectState>()).Message.State.Length, least, most);
    }

    protected override IActorRef Boot(ActorSystem system)
    {
        var context = new ReplicaContext
        {
            Self = Self,
            Quorums = Quorums,
            Links = new Wires(this),
            Store = Node.Store,
            Journal = system.ActorOf(Listener()),
            Settings = Settings,
            StateMachine = static () => new KeyValueStore(),
            Random = new SeededRandom(7).Fork,
        };
        return system.ActorOf(Protocol.Roles.Single(static role => role.Name == WPaxosRoles.Learner).Props(context));
    }

    private static Place Slot(long slot) => new(s_key, new Ballot(1, s_peer), slot);

    private static Batch Block(long sequence, Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return BatchWriter.Block(1, sequence, [(sequence, writer.WrittenMemory)]);
    }

    private sealed class Wires(HeldStateTests spec) : ILinks
    {
        public void Send(ReplicaId to, IWireMessage message) => spec.NoteSent(to, message);

        public void Broadcast(IWireMessage message) => throw new InvalidOperationException("a learner only answers");
    }
}
