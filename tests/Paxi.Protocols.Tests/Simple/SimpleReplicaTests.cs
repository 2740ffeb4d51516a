using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Simple;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Simple;

/// <summary>The guarantees of the base class, with replicas that do nothing else.</summary>
[Trait("Category", "medium")]
public sealed class SimpleReplicaTests
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(1, 2);
    private static readonly ObjectKey s_key = new("k");

    [Fact]
    public void A_message_waits_for_the_writes_of_its_handler_even_for_later_ones()
    {
        using var cluster = Start<SendsThenWrites>();
        cluster.Node(s_first).Disk.Stall(TimeSpan.FromSeconds(2));

        cluster.World.Advance(TimeSpan.FromSeconds(1.5));
        Assert.Equal("now from 1.1", Seen(cluster, s_second));

        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("now from 1.1, first from 1.1, second from 1.1", Seen(cluster, s_second));
    }

    [Fact]
    public void A_replica_whose_disk_hangs_stops_taking_on_work()
    {
        using var cluster = Start<WritesMegabytes>();
        cluster.Node(s_first).Disk.Stall(TimeSpan.FromSeconds(10));

        cluster.World.Advance(TimeSpan.FromSeconds(9));
        Assert.Equal(64, Seen(cluster, s_first).Split(", ").Length);

        cluster.World.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(70, Seen(cluster, s_first).Split(", ").Length);
    }

    [Fact]
    public void A_timer_can_be_postponed_advanced_and_cancelled()
    {
        using var cluster = Start<UsesTimers>();
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal("advanced at 200, tick at 300, tick at 600, postponed at 700", Seen(cluster, s_first));
    }

    [Fact]
    public void A_message_without_a_handler_is_an_error_that_names_the_missing_method()
    {
        using var cluster = Start<SendsUnknown>();
        Assert.Contains("Add the method 'void On(Unknown message)'", Seen(cluster, s_first), StringComparison.Ordinal);
    }

    [Fact]
    public void A_method_named_On_that_is_no_handler_is_refused() => Assert.Contains(
        "A handler returns void and has one parameter",
        Assert.Throws<ArgumentException>(() => WireRegistry.Of(new Declared<HasTwoParameters>())).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_state_of_another_record_type_is_refused_with_advice() => Assert.Contains(
        "start with an empty data directory",
        Assert.Throws<Actors.Journal.JournalException>(() => StoredRecord.Read<Blob>([0, 1])).Message,
        StringComparison.Ordinal);

    private static SimulatedCluster Start<TReplica>()
        where TReplica : Recorder, new()
    {
        var cluster = new SimulatedCluster(new Declared<TReplica>());
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        return cluster;
    }

    private static string Seen(SimulatedCluster cluster, ReplicaId replica) =>
        cluster.StatusOf(replica)!.Find(SimpleOptions.Role, "seen")!;

    private sealed class Declared<TReplica>() : SimpleProtocol<TReplica>("test")
        where TReplica : Recorder, new();

    private sealed record Blob(byte[] Bytes);

    private sealed record Note(string Text) : Message;

    private sealed record Unknown : Message;

    private abstract class Recorder() : KeyReplica<Blob>(new Blob([]))
    {
        protected List<string> Events { get; } = [];

        public void On(Note note) => Events.Add($"{note.Text} from {note.From}");

        protected override void OnRequest(ObjectKey key) => throw new NotSupportedException();

        protected override RoleStatus Status() => StatusOf(SimpleOptions.Role, ("seen", string.Join(", ", Events)));
    }

    private sealed class SendsThenWrites : Recorder
    {
        protected override void OnStart()
        {
            if (Id == s_first)
            {
                After(TimeSpan.FromSeconds(0.5), () =>
                {
                    Send(s_second, new Note("first"));
                    Store(s_key, new Blob([1]));
                    SendNow(s_second, new Note("now"));
                });
                After(TimeSpan.FromSeconds(1), () => Broadcast(new Note("second")));
            }
        }
    }

    private sealed class WritesMegabytes : Recorder
    {
        protected override void OnStart() => Every(TimeSpan.FromMilliseconds(100), () =>
        {
            if (Id == s_first && Events.Count < 70)
            {
                Store(s_key, new Blob(new byte[1 << 20]));
                Events.Add("wrote");
            }
        });
    }

    private sealed class UsesTimers : Recorder
    {
        private TimeSpan _start;

        protected override void OnStart()
        {
            _start = Now;
            After(TimeSpan.FromMilliseconds(100), Postponed);
            After(TimeSpan.FromMilliseconds(700), Postponed);
            After(TimeSpan.FromMilliseconds(900), Advanced);
            After(TimeSpan.FromMilliseconds(200), Advanced);
            Every(TimeSpan.FromMilliseconds(300), Repeated);
        }

        private void Advanced() => Add("advanced");

        private void Repeated() => Add("tick");

        private void Postponed()
        {
            Add("postponed");
            Cancel(Repeated);
        }

        private void Add(string name) => Events.Add($"{name} at {(Now - _start).TotalMilliseconds:0}");
    }

    private sealed class SendsUnknown : Recorder
    {
        protected override void OnStart() =>
            Events.Add(Assert.Throws<ArgumentException>(() => Broadcast(new Unknown())).Message);
    }

    private sealed class HasTwoParameters : Recorder
    {
        public void On(ReplicaId from, Unknown message) => Events.Add($"{from} {message}");
    }
}
