namespace Paxi.Actors.StateMachines;

/// <summary>
/// A state machine that gains new commands over time and supports rolling upgrades. A command is rejected before it
/// enters the log until every voter supports its version. A replica that is too old for a command in the log stops with
/// an error. A state machine without this interface has version 1.
/// </summary>
/// <remarks>
/// The behavior of an existing command must never change. Replicas exchange snapshots and objects during an upgrade, so
/// these must be readable by the highest version of any command that was executed on them.
/// </remarks>
public interface IVersionedStateMachine : IStateMachine
{
    /// <summary>
    /// The version of this state machine, starting at 1. It is the same for all instances in one program.
    /// </summary>
    int Version { get; }

    /// <summary>
    /// The version that introduced this command, starting at 1. All later versions must return the same number. For an
    /// unknown command, return more than <see cref="Version"/>, or throw <see cref="InvalidCommandException"/>, whose
    /// message the client gets.
    /// </summary>
    /// <remarks>It must depend only on the command, because it is not called on the instance that executes.</remarks>
    int VersionOf(ReadOnlySpan<byte> command);
}

/// <summary>
/// The cluster uses a newer version of the state machine than this replica has. The replica stops, with this message as
/// the reason, until it is restarted with a newer version. Its journal stays intact.
/// </summary>
/// <param name="found">Where the newer version was found.</param>
/// <param name="needed">The version that is in use.</param>
/// <param name="own">The version of this replica.</param>
internal sealed class OutdatedMachineException(string found, int needed, int own) : Exception(
    $"{found} needs version {needed} {MessageFragment} {own}; start it with version {needed} or later")
{
    /// <summary>The part of the message by which this error is recognized in a log line.</summary>
    internal const string MessageFragment = "of the state machine, and this replica has";
}
