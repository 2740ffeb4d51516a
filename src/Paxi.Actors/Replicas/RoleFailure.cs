using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>Classifies the exception of a role. The kind decides whether the replica restarts its roles.</summary>
internal abstract record RoleFailure : INoSerializationVerificationNeeded
{
    public static RoleFailure Of(Exception failure, IActorRef role)
    {
        if (failure.GetBaseException() is OutdatedMachineException outdated)
        {
            return new MachineOutdated(outdated.Message);
        }

        if (InvariantViolationException.FindIn(failure) is { } cause)
        {
            return new InvariantViolated(role.Path.Name, cause);
        }

        return new Restartable(CauseOf(failure));
    }

    /// <summary>Akka wraps what a role throws while it starts. The journal's own message names the file.</summary>
    private static string CauseOf(Exception failure) =>
        failure is JournalException || failure.InnerException is not { } inner ? failure.Message : CauseOf(inner);

    public sealed record Restartable(string Reason) : RoleFailure;

    public sealed record InvariantViolated(string Role, Exception Cause) : RoleFailure;

    /// <summary>The state machine is too old for the log, so restarted roles would fail in the same way.</summary>
    public sealed record MachineOutdated(string Reason) : RoleFailure;
}
