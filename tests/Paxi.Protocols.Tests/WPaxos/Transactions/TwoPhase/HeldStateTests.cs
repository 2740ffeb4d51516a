using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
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

    [Fact]
    public void It_includes_the_results_for_retries()
    {
        Place[] places = [Slot(1) with { Object = new ObjectKey("home") }, Slot(3)];
        var command = Block(3, new Delete("k"));
        var hold = new Share(ShareKind.Hold, new TransactionId(1, 1), places, command, [new byte[1_000], default]);
        Proposal[] decided =
        [
            new(Slot(1), Block(1, new Set("k", new byte[200_000]))),
            new(Slot(2), Block(2, new Delete("k"))),
            new(Slot(3), Batch.NoOp, hold),
        ];
        Tell(new ExecuteDecided(decided, IsOwn: false));
        Tell(new StateRequest(s_peer, [Slot(0)]));
        Assert.InRange(Assert.Single(Take<ObjectState>()).Message.State.Length, 201_000, 202_000);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void A_state_that_exceeds_a_frame_with_its_hold_is_copied_in_two_parts(int first, int second)
    {
        Place[] places = [Slot(1) with { Object = new ObjectKey("home") }, Slot(2)];
        var command = Block(2, new Delete("k"));
        var hold = new Share(ShareKind.Hold, new TransactionId(1, 1), places, command, [new byte[3 << 20], default]);
        Proposal[] decided = [new(Slot(1), Block(1, new Set("k", new byte[1 << 20]))), new(Slot(2), Batch.NoOp, hold)];
        Tell(new ExecuteDecided(decided, IsOwn: false));
        var parts = Request(after: 0);
        Assert.Equal([true, false], parts.Select(static part => part.IsHeader));
        Assert.All(parts, static part => Assert.InRange(part.SizeHint, 0, WPaxosWire.MaxPartBytes));

        // Neither a part of another slot nor a duplicate completes the state.
        Tell(parts[second] with { From = s_peer, Place = Slot(4) });
        Tell(parts[first] with { From = s_peer, Place = Slot(5) });
        Tell(parts[first] with { From = s_peer, Place = Slot(5) });
        Assert.Empty(Request(after: 2));

        Tell(parts[second] with { From = s_peer, Place = Slot(5) });
        var copied = Request(after: 4);
        Assert.Equal([true, true], copied.Zip(parts, static (a, b) => a.Bytes.Span.SequenceEqual(b.Bytes.Span)));

        StatePart[] Request(long after)
        {
            Tell(new StateRequest(s_peer, [Slot(after)]));
            return [.. Take<StatePart>().Select(static sent => sent.Message)];
        }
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
        context.Add(WPaxosRoles.Acceptor, system.ActorOf(Listener()));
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
