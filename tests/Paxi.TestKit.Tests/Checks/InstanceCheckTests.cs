using System.Buffers;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Checks;
using Xunit;

namespace Paxi.TestKit.Tests.Checks;

/// <summary>Of protocols that order instances: P and Q write one key, R another, and G reads the first.</summary>
public sealed class InstanceCheckTests : CheckSpec
{
    private static readonly Instance P = new(A, 1);
    private static readonly Instance Q = new(B, 1);
    private static readonly Instance R = new(C, 1);
    private static readonly Instance G = new(C, 2);
    private static readonly Dictionary<Instance, Batch> Batches = new()
    {
        [P] = Of(1, new Set("x", "p"u8.ToArray())),
        [Q] = Of(2, new Set("x", "q"u8.ToArray())),
        [R] = Of(3, new Set("y", "r"u8.ToArray())),
        [G] = Of(4, new Get("x")),
    };

    private static readonly RestoredState State = new(1, 1, IsFaithful: true);

    private readonly InstanceBook _book = new(new KeyValueStore());

    [Fact]
    public void An_instance_has_one_batch_and_one_set_of_dependencies()
    {
        var suite = Suite(new InstanceAgreementCheck(_book));
        suite.Committed(A, P, Batches[P], Set(new InstanceRange(B, 1, 3)));
        suite.Committed(B, P, Batches[P], Set(new InstanceRange(new Instance(B, 3)), new InstanceRange(B, 1, 2)));
        suite.Restarted(A);
        suite.Executed(A, P, Batches[P]);
        Assert.Null(suite.Violation);
        suite.Committed(A, P, Batches[P], Set(new InstanceRange(B, 1, 2)));
        Expect(suite, "instances agree", "1.1#1 depends on {1.2#1-3} for 1.1 and on {1.2#1-2} for 1.1");

        suite = Suite(new InstanceAgreementCheck(_book));
        suite.Committed(C, P, Batches[Q], Set(new InstanceRange(B, 1, 3)));
        Expect(suite, "instances agree", "for 1.3");

        suite = Suite(new InstanceAgreementCheck(_book));
        suite.Executed(C, Q, Batches[Q]);
        Expect(suite, "instances agree", "nobody has committed");
    }

    [Fact]
    public void A_quorum_has_voted_for_the_batch_and_no_dependency_of_a_vote_is_lost()
    {
        var check = () => Suite(new InstanceVotesCheck(new EpochBook(QuorumSystem.Majority([A, B, C]))));
        var suite = check();
        suite.Accepted(A, P, Ballot.Zero, Batches[P], Set());
        suite.Accepted(B, P, Ballot.Zero, Batches[P], Set(new InstanceRange(Q)));
        suite.Committed(A, P, Batches[P], Set(new InstanceRange(Q), new InstanceRange(R)));
        Assert.Null(suite.Violation);

        suite = check();
        suite.Accepted(A, P, Ballot.Zero, Batches[P], Set());
        suite.Accepted(B, P, Ballot.Zero, Batches[P], Set(new InstanceRange(Q)));
        suite.Committed(A, P, Batches[P], Set());
        Expect(suite, "committed by a quorum", "1.1#1");

        suite = check();
        suite.Accepted(A, P, One, Batches[P], Set());
        suite.Accepted(B, P, Two, Batches[P], Set());
        suite.Committed(A, P, Batches[P], Set());
        Expect(suite, "committed by a quorum", "in one ballot");
    }

    [Fact]
    public void Of_two_that_conflict_one_depends_on_the_other()
    {
        var suite = Suite(new DependencyCheck(_book));
        suite.Committed(A, P, Batches[P], Set(new InstanceRange(Q)));
        suite.Committed(A, Q, Batches[Q], Set());
        suite.Committed(A, R, Batches[R], Set());
        suite.Committed(A, G, Batches[G], Set(new InstanceRange(P)));
        Expect(suite, "conflicts are seen", "1.3#2 and 1.2#1 conflict");
    }

    [Fact]
    public void Conflicting_writes_must_keep_their_order_after_a_restart()
    {
        var suite = Committed();
        Execute(suite, A, P, Q, R);
        Execute(suite, B, R, P);
        suite.Restarted(A);
        Execute(suite, A, R, P, G, Q);
        Execute(suite, B, Q, G);
        Assert.Null(suite.Violation);
        suite.Restarted(A);
        Execute(suite, A, Q);
        Expect(suite, "one order of conflicts", "1.1 executes 1.2#1 before 1.1#1");
    }

    [Fact]
    public void An_instance_is_executed_once()
    {
        var suite = Committed();
        Execute(suite, A, R, R);
        Expect(suite, "one order of conflicts", "a second time");
    }

    [Fact]
    public void A_snapshot_must_include_the_predecessors_of_its_instances()
    {
        var suite = Committed();
        Execute(suite, A, P, Q);
        suite.Restored(B, Set(new InstanceRange(P)), State);
        Execute(suite, B, Q);
        Assert.Null(suite.Violation);
        suite.Restored(C, Set(new InstanceRange(Q)), State);
        Expect(suite, "one order of conflicts", "without 1.1#1");

        suite = Committed();
        suite.Restored(C, Set(new InstanceRange(R)), State);
        Expect(suite, "one order of conflicts", "which no replica has executed");
    }

    [Fact]
    public void A_restored_state_is_that_of_its_instances()
    {
        var ledger = new ExecutionLedger(static () => new KeyValueStore());
        var (a, b) = (ledger.Create(A), ledger.Create(B));
        foreach (var instance in new[] { P, R, G })
        {
            Do(a, instance);
            ledger.Executed(A, instance);
        }

        var snapshot = new ArrayBufferWriter<byte>();
        a.WriteSnapshot(snapshot);
        b.ReadSnapshot(snapshot.WrittenMemory);
        var whole = ledger.Restored(B, Set(new InstanceRange(P), new InstanceRange(C, 1, 2)));
        Assert.Equal(whole.Expected, whole.Effects);
        Assert.Equal(ledger.PositionsOf(A), ledger.PositionsOf(B));
        var less = ledger.Restored(B, Set(new InstanceRange(P)));
        Assert.NotEqual(less.Expected, less.Effects);
        var suite = Suite(new SnapshotCheck());
        suite.Restored(B, Set(new InstanceRange(P)), whole);
        Assert.Null(suite.Violation);
        suite.Restored(B, Set(new InstanceRange(P)), less);
        Expect(suite, "snapshots", "1.2 was restored to {1.1#1}, but");
    }

    private CheckSuite Committed()
    {
        foreach (var (instance, batch) in Batches)
        {
            _book.Commit(A, instance, batch, Set());
        }

        return Suite(new ConflictOrderCheck(_book));
    }

    private static void Execute(CheckSuite suite, ReplicaId replica, params Instance[] instances)
    {
        foreach (var instance in instances)
        {
            suite.Executed(replica, instance, Batches[instance]);
        }
    }

    private static void Do(IStateMachine machine, Instance instance)
    {
        var reader = new BatchReader(Batches[instance]);
        Assert.True(reader.NextBlock() && reader.NextCommand());
        machine.Execute(reader.Body.Span, new ArrayBufferWriter<byte>());
    }

    private static InstanceSet Set(params InstanceRange[] ranges) => new(ranges);

    private static Batch Of(ulong session, Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return BatchWriter.Block(session, 1, [(1, writer.WrittenMemory)]);
    }
}
