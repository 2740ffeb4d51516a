using System.Globalization;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The state is too large for a snapshot that is written in one piece in memory. The replica can continue without this
/// snapshot.
/// </summary>
/// <param name="machine">The name of the state machine.</param>
/// <param name="mostBytes">The maximum size of a snapshot, in bytes.</param>
internal sealed class SnapshotTooLargeException(string machine, long mostBytes) : Exception(Line(machine, mostBytes))
{
    internal static string Line(string machine, long maxBytes) => string.Create(CultureInfo.InvariantCulture,
        $"the snapshot of {machine} has more than {maxBytes} bytes; "
            + $"a state this large must implement {nameof(IPartedStateMachine)}");
}
