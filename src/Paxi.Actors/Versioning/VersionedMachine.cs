using System.Buffers;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// A state machine with versions as the roles see it: it takes commands with their <see cref="VersionStamp"/>. One that is
/// newer than its stamp came in through a replica that did not know it; it is refused here as it is there, for ever.
/// </summary>
internal class VersionedMachine(IStateMachine machine, MachineWatch watch) : IStateMachine
{
    protected IStateMachine Machine => machine;

    /// <summary>With the optional interfaces that the state machine has.</summary>
    public static IStateMachine Around(IStateMachine machine, MachineWatch watch) => machine switch
    {
        IObjectStateMachine and IPartedStateMachine => new PartedObjects(machine, watch),
        IObjectStateMachine => new Objects(machine, watch),
        IPartedStateMachine => new Parted(machine, watch),
        _ => new VersionedMachine(machine, watch),
    };

    /// <summary>Of the user's class, for messages.</summary>
    public static string NameOf(IStateMachine machine) => ((machine as VersionedMachine)?.Machine ?? machine).GetType().Name;

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        watch.Require("a command", VersionStamp.VersionOf(command));
        if (!IsCovered(command))
        {
            throw new InvalidCommandException(
                $"the replica that was asked had version {VersionStamp.VersionOf(command)} "
                + "of the state machine, without this command");
        }

        machine.Execute(VersionStamp.Strip(command), result);
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) => IsCovered(command) && machine.IsReadOnly(VersionStamp.Strip(command));

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) =>
        !IsCovered(left) || !IsCovered(right) || machine.Conflicts(VersionStamp.Strip(left), VersionStamp.Strip(right));

    public void WriteSnapshot(IBufferWriter<byte> snapshot) => machine.WriteSnapshot(snapshot);

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => machine.ReadSnapshot(snapshot);

    /// <exception cref="OutdatedMachineException">Others execute it, so this replica must not say that it is no command.</exception>
    protected ReadOnlySpan<byte> Known(ReadOnlySpan<byte> command)
    {
        watch.Require("a command", VersionStamp.VersionOf(command));
        return VersionStamp.Strip(command);
    }

    /// <summary>Whether this replica has the command, and so had all voters when it was let in.</summary>
    protected bool IsCovered(ReadOnlySpan<byte> command) => VersionStamp.VersionOf(command) is var stamp
        && stamp <= watch.Version && watch.VersionOf(VersionStamp.Strip(command), out _) <= stamp;

    private class Objects(IStateMachine machine, MachineWatch watch) : VersionedMachine(machine, watch), IObjectStateMachine
    {
        private IObjectStateMachine Inner => (IObjectStateMachine)Machine;

        public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) =>
            Inner.ListObjects(Known(command), objects);

        public bool TouchesAll(ReadOnlySpan<byte> command) => IsCovered(command) && Inner.TouchesAll(Known(command));

        public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => Inner.WriteObject(key, state);

        public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => Inner.ReadObject(key, state);

        public bool TryOverwrite(ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
            IsCovered(command) && Inner.TryOverwrite(Known(command), result);

        public bool Removes(ReadOnlySpan<byte> command) => Inner.Removes(Known(command));

        public void OrderEachObject() => Inner.OrderEachObject();
    }

    private sealed class Parted(IStateMachine machine, MachineWatch watch) : VersionedMachine(machine, watch), IPartedStateMachine
    {
        public long StateBytes => Inner.StateBytes;

        public long MaxStateBytes => Inner.MaxStateBytes;

        private IPartedStateMachine Inner => (IPartedStateMachine)Machine;

        public bool MayGrow(ReadOnlySpan<byte> command) => IsCovered(command) && Inner.MayGrow(Known(command));

        public ISnapshotParts BeginSnapshot() => Inner.BeginSnapshot();

        public ISnapshotTarget BeginRestore() => Inner.BeginRestore();
    }

    private sealed class PartedObjects(IStateMachine machine, MachineWatch watch) : Objects(machine, watch), IPartedStateMachine
    {
        private readonly Parted _parted = new(machine, watch);

        public long StateBytes => _parted.StateBytes;

        public long MaxStateBytes => _parted.MaxStateBytes;

        public bool MayGrow(ReadOnlySpan<byte> command) => _parted.MayGrow(command);

        public ISnapshotParts BeginSnapshot() => _parted.BeginSnapshot();

        public ISnapshotTarget BeginRestore() => _parted.BeginRestore();
    }
}
