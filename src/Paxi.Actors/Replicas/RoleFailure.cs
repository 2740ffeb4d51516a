using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>Classifies the exception of a role. The kind decides whether the replica restarts its roles.</summary>
internal abstract record RoleFailure : INoSerializationVerificationNeeded
{
    public static RoleFailure Of(Exception failure, IActorRef role) =>
        failure.GetBaseException() is OutdatedMachineException outdated ? new MachineOutdated(outdated.Message)
        : InvariantViolationException.FindIn(failure) is { } cause ? new InvariantViolated(role.Path.Name, cause)
        : new Restartable(CauseOf(failure));

    /// <summary>Akka wraps what a role throws while it starts. The journal's own message names the file.</summary>
    private static string CauseOf(Exception failure) =>
        failure is JournalException || failure.InnerException is not { } inner ? failure.Message : CauseOf(inner);

    public sealed record Restartable(string Reason) : RoleFailure;

    public sealed record InvariantViolated(string Role, Exception Cause) : RoleFailure;

    /// <summary>The state machine is too old for the log, so restarted roles would fail in the same way.</summary>
    public sealed record MachineOutdated(string Reason) : RoleFailure;
}
