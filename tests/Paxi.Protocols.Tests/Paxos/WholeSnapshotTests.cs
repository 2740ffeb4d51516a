using System.Buffers;
using Paxi.Actors.Logs;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>A state machine that cannot write its state in parts, and has more than may be written whole.</summary>
public sealed class WholeSnapshotTests() : RoleSpec(PaxosRoles.Learner, "snapshot.every-slots = 4",
    adjust: static context => context with { StateMachine = static () => new Huge() })
{
    private const int Bytes = ReplicatedState.MaxWholeSnapshotBytes + 1;

    [Fact]
    public void The_replica_goes_on_and_one_line_names_the_bounds_and_the_remedy()
    {
        var errors = new List<string>();
        World.IsExpected = failure =>
        {
            errors.Add(failure.Message);
            return true;
        };
        for (var slot = 1; slot <= 7; slot++)
        {
            Tell(new Learn(slot, Ballot(1, Second), Batch("of no session")));
            Advance(100);
        }

        Assert.Equal(("7", "0"), (Status("executed"), Status("snapshot")));
        Assert.Equal(
            "The snapshot of slot 4 failed. Until one succeeds, the log grows, "
            + "and it accepts no commands beyond 4194304 slots: "
            + "SnapshotTooLargeException: the snapshot of Huge has more than 1073741824 bytes; "
            + "a state this large must implement IPartedStateMachine",
            Assert.Single(errors));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_larger_one_that_was_stored_is_read_all_the_same()
    {
        var read = 0;
        using var target = new BufferedSnapshotTarget(nameof(Huge), whole => read = whole.Length);
        target.Add(GC.AllocateUninitializedArray<byte>(Bytes));
        target.Complete();
        Assert.Equal(Bytes, read);
    }

    private sealed class Huge : IStateMachine
    {
        public void WriteSnapshot(IBufferWriter<byte> snapshot) => snapshot.Advance(snapshot.GetSpan(Bytes).Length);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => throw new NotSupportedException();

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) => throw new NotSupportedException();

        public bool IsReadOnly(ReadOnlySpan<byte> command) => false;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;
    }
}
