using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Checks;

/// <summary>Checks a <see cref="ReplicaInvariant"/> whenever a replica reports a state of its type.</summary>
internal sealed class InvariantCheck(ReplicaInvariant invariant) : Check
{
    private readonly ReplicaInvariant.Evaluator _evaluate = invariant.Start();
    private readonly SortedList<ReplicaId, (object State, SimulatedSystem Process)> _last = [];
    private bool _hasRun;

    public override string Name => invariant.Name;

    public override string Source => "an invariant of the protocol";

    /// <summary>Why the run says nothing about the invariant, or null if it was checked.</summary>
    public string? Undecided => _hasRun
        ? null
        : $"the invariant \"{Name}\" was never checked: no role passed a {invariant.StateType.Name} to "
            + $"{nameof(ReplicaContext.Observer)}.{nameof(IReplicaObserver.Changed)}";

    private IEnumerable<KeyValuePair<ReplicaId, (object State, SimulatedSystem Process)>> Running =>
        _last.Where(static last => !last.Value.Process.IsDead);

    public override void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums) => _last.Remove(replica);

    public void Changed(ReplicaId replica, SimulatedSystem process, object state)
    {
        if (!invariant.StateType.IsInstanceOfType(state))
        {
            return;
        }

        (_last[replica], _hasRun) = ((state, process), true);
        try
        {
            if (_evaluate(replica, state, Running.Select(static last => last.Value.State)) is { } wrong)
            {
                var states = Running.Select(static last => $"{last.Key}: {last.Value.State}");
                Violate($"{wrong}; {string.Join("; ", states)}".ReplaceLineEndings(" "));
            }
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // The exception would otherwise be reported as a failure of the role that made the step.
            Violate($"the invariant threw {fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}");
        }
    }
}
