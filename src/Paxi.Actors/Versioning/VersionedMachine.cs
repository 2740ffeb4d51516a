using System.Buffers;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Versioning;

/// <summary>
/// Wraps a versioned state machine, so that replicas with different versions treat each command in the same way during
/// a rolling upgrade. It checks and removes the <see cref="VersionStamp"/> of each command. A command that is newer
/// than its stamp was admitted by a replica that did not know it. It is always refused, as it is on that replica.
/// </summary>
internal class VersionedMachine(IStateMachine machine, MachineMonitor monitor) : IStateMachine
{
    protected IStateMachine Machine => machine;

    /// <summary>The wrapper has the same optional interfaces as the state machine.</summary>
    public static IStateMachine WrapIfVersioned(IStateMachine machine, MachineMonitor monitor) => machine switch
    {
        _ when !monitor.IsVersioned => machine,
        IObjectStateMachine and IPartedStateMachine => new PartedObjects(machine, monitor),
        IObjectStateMachine => new Objects(machine, monitor),
        IPartedStateMachine => new Parted(machine, monitor),
        _ => new VersionedMachine(machine, monitor),
    };

    /// <summary>The name of the user's class, for messages.</summary>
    public static string NameOf(IStateMachine machine) =>
        ((machine as VersionedMachine)?.Machine ?? machine).GetType().Name;

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        monitor.Require("a command", VersionStamp.VersionOf(command));
        if (!IsCovered(command))
        {
            throw new InvalidCommandException(
                $"the replica that was asked had version {VersionStamp.VersionOf(command)} "
                + "of the state machine, without this command");
        }

        machine.Execute(VersionStamp.Strip(command), result);
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) =>
        IsCovered(command) && machine.IsReadOnly(VersionStamp.Strip(command));

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) =>
        !IsCovered(left) || !IsCovered(right) || machine.Conflicts(VersionStamp.Strip(left), VersionStamp.Strip(right));

    public void WriteSnapshot(IBufferWriter<byte> snapshot) => machine.WriteSnapshot(snapshot);

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => machine.ReadSnapshot(snapshot);

    /// <exception cref="OutdatedMachineException">
    /// Other replicas execute the command, so this one must not report it as invalid.
    /// </exception>
    protected ReadOnlySpan<byte> Known(ReadOnlySpan<byte> command)
    {
        monitor.Require("a command", VersionStamp.VersionOf(command));
        return VersionStamp.Strip(command);
    }

    /// <summary>Whether this replica supports the command, and all voters did when it was admitted.</summary>
    protected bool IsCovered(ReadOnlySpan<byte> command) => VersionStamp.VersionOf(command) is var stamp
        && stamp <= monitor.Version && monitor.VersionOf(VersionStamp.Strip(command), out _) <= stamp;

    private class Objects(IStateMachine machine, MachineMonitor monitor)
        : VersionedMachine(machine, monitor), IObjectStateMachine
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

    private sealed class Parted(IStateMachine machine, MachineMonitor monitor)
        : VersionedMachine(machine, monitor), IPartedStateMachine
    {
        public long StateBytes => Inner.StateBytes;

        public long MaxStateBytes => Inner.MaxStateBytes;

        private IPartedStateMachine Inner => (IPartedStateMachine)Machine;

        public bool MayGrow(ReadOnlySpan<byte> command) => IsCovered(command) && Inner.MayGrow(Known(command));

        public ISnapshotParts BeginSnapshot() => Inner.BeginSnapshot();

        public ISnapshotTarget BeginRestore() => Inner.BeginRestore();
    }

    private sealed class PartedObjects(IStateMachine machine, MachineMonitor monitor)
        : Objects(machine, monitor), IPartedStateMachine
    {
        private readonly Parted _parted = new(machine, monitor);

        public long StateBytes => _parted.StateBytes;

        public long MaxStateBytes => _parted.MaxStateBytes;

        public bool MayGrow(ReadOnlySpan<byte> command) => _parted.MayGrow(command);

        public ISnapshotParts BeginSnapshot() => _parted.BeginSnapshot();

        public ISnapshotTarget BeginRestore() => _parted.BeginRestore();
    }
}
