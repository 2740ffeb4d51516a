using System.Globalization;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The state is too large for a snapshot that is made as a whole, in memory. Nothing else is wrong: the replica can go
/// on, without this snapshot. The message says it in one line.
/// </summary>
/// <param name="machine">The name of whose state it is.</param>
/// <param name="mostBytes">What the snapshot may have.</param>
public sealed class SnapshotTooLargeException(string machine, long mostBytes) : Exception(Line(machine, mostBytes))
{
    internal static string Line(string machine, long mostBytes) => string.Create(CultureInfo.InvariantCulture,
        $"the snapshot of {machine} as a whole has more than {mostBytes} bytes; "
            + $"a larger state needs {nameof(IPartedStateMachine)}");
}
