using Akka.Actor;
using Paxi.Actors.Epochs;

namespace Paxi.Actors.Replicas;

/// <summary>The state of a <see cref="ReplicaActor"/>, whose comment lists the transitions.</summary>
/// <param name="State">The state that the status reports.</param>
/// <param name="Reason">Explains why the roles do not run. It is empty if they do, and at the first start.</param>
internal abstract record ReplicaPhase(ReplicaState State, string Reason)
{
    public ReplicaContext? RunningRoles => (this as Running)?.Roles;

    /// <summary>A phase in which the journal actor runs.</summary>
    public abstract record WithJournal(IActorRef Journal, ReplicaState State, string Reason)
        : ReplicaPhase(State, Reason);

    /// <summary>A phase in which the epochs actor runs too. It outlives the roles of each epoch.</summary>
    public abstract record WithEpochs(IActorRef Journal, IActorRef Epochs, ReplicaState State, string Reason)
        : WithJournal(Journal, State, Reason);

    public sealed record AwaitingLeases(TimeSpan Remaining, string Reason)
        : ReplicaPhase(ReplicaState.Starting, Reason);

    public sealed record OpeningJournal(string Reason) : ReplicaPhase(ReplicaState.Starting, Reason);

    /// <summary>The journal was last used at another address. PendingMove.cs describes the protocol.</summary>
    /// <param name="Startup">How the start continues after the move.</param>
    /// <param name="Identity">The cluster identity in the stored epoch, if there is one.</param>
    public sealed record RecordingMove(IActorRef Journal, Startup Startup, DeploymentIdentity? Identity, string Reason)
        : WithJournal(Journal, ReplicaState.Starting, Reason);

    /// <summary>The replica may not vote yet, for example because its journal is empty.</summary>
    /// <param name="Previous">The context of the roles that were stopped for this phase; null if none ran.</param>
    public sealed record AwaitingVote(IActorRef Journal, IActorRef Epochs, ReplicaContext? Previous, string Reason)
        : WithEpochs(Journal, Epochs, ReplicaState.Starting, Reason);

    /// <summary>The roles cannot run in the stored epoch, until <see cref="ClusterLift"/> has replaced it.</summary>
    public sealed record AwaitingLift(IActorRef Journal, IActorRef Epochs, string Reason)
        : WithEpochs(Journal, Epochs, ReplicaState.Starting, Reason);

    public sealed record Running(IActorRef Journal, IActorRef Epochs, ReplicaContext Roles)
        : WithEpochs(Journal, Epochs, ReplicaState.Running, "");

    /// <param name="Previous">The context of the old roles, which holds what they keep for the new ones.</param>
    /// <param name="Token">The token of the commit that ends this phase.</param>
    public sealed record ChangingEpoch(
        IActorRef Journal, IActorRef Epochs, ReplicaContext? Previous, object Token, string Reason)
        : WithEpochs(Journal, Epochs, ReplicaState.Starting, Reason);

    /// <param name="RestartAfter">Null if the replica stays stopped.</param>
    /// <param name="IsAfterViolation">A violated invariant was reported. Further ones are likely its effects.</param>
    public sealed record Stopping(string Reason, TimeSpan? RestartAfter, bool IsAfterViolation = false)
        : ReplicaPhase(ReplicaState.Stopping, Reason);

    public sealed record Stopped(string Reason, TimeSpan? RestartAfter) : ReplicaPhase(ReplicaState.Stopped, Reason);

    /// <summary>The children may still be stopping.</summary>
    public record Failed(string Reason, bool Retries, ReplicaState State = ReplicaState.Failed)
        : ReplicaPhase(State, Reason);

    /// <summary>
    /// The journal is intact, and the replica starts again when its disk has room. It reports no failure, because a
    /// service manager would then end the process, which may be unable to open the journal again.
    /// </summary>
    public sealed record DiskFull(string Reason) : Failed(Reason, Retries: true, ReplicaState.Stopped);
}
