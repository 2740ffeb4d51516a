namespace Paxi.Actors.StateMachines;

/// <summary>
/// A state machine that gains commands from release to release, and whose replicas are upgraded one after another. A
/// command is refused before the log until every voter has its version; a replica that is older than a command which
/// was taken stops with <see cref="OutdatedMachineException"/>. A state machine without this interface has version 1.
/// </summary>
/// <remarks>
/// What a command of an earlier version does never changes. Snapshots and objects must be readable by the highest
/// version of which a command was executed on them: replicas send them to each other during the upgrade.
/// </remarks>
public interface IVersionedStateMachine : IStateMachine
{
    /// <summary>From 1; the same for all instances of one program.</summary>
    int Version { get; }

    /// <summary>
    /// The version that brought this command, from 1, and the same in all later versions. For bytes that are no command
    /// here: more than <see cref="Version"/>, or <see cref="InvalidCommandException"/>, whose message the client gets.
    /// </summary>
    /// <remarks>Must look at the command alone: it is asked of another instance than the one that executes.</remarks>
    int VersionOf(ReadOnlySpan<byte> command);
}

/// <summary>
/// The deployment uses a version of the state machine that this replica does not have. The replica stops, with this
/// message as its reason, until it is started with a newer one; its journal stays whole.
/// </summary>
/// <param name="found">Where that version was met.</param>
/// <param name="needed">The version that is in use.</param>
/// <param name="own">That of this replica.</param>
public sealed class OutdatedMachineException(string found, int needed, int own) : Exception(
    $"{found} needs version {needed} {MessageFragment} {own}; start it with version {needed} or later")
{
    /// <summary>By which a line of the log is known to be of this.</summary>
    internal const string MessageFragment = "of the state machine, and this replica has";
}
