namespace Paxi.Actors.Replicas;

/// <summary>
/// A property of the replicas' states that the simulator checks. Roles report their states by
/// <see cref="IReplicaObserver.Changed"/>, and an invariant sees those of its type. A violation prints each state's
/// <see cref="object.ToString"/>. The functions must not change a state, and may run for several seeds at once.
/// </summary>
public sealed class ReplicaInvariant
{
    private ReplicaInvariant(string name, Type stateType, Func<Evaluator> start)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        (Name, StateType, Start) = (name, stateType, start);
    }

    /// <summary>Checks a newly reported state. Returns the violation, or null if the invariant holds.</summary>
    /// <param name="running">The last states of the running replicas, including the new one.</param>
    internal delegate string? Evaluator(ReplicaId replica, object state, IEnumerable<object> running);

    /// <summary>The name under which a violation is reported.</summary>
    public string Name { get; }

    internal Type StateType { get; }

    /// <summary>Creates the evaluator of one run.</summary>
    internal Func<Evaluator> Start { get; }

    /// <summary>A condition that holds after every change.</summary>
    /// <param name="holds">Gets the last state of each running replica, in the order of their IDs.</param>
    public static ReplicaInvariant Always<TState>(string name, Func<IReadOnlyList<TState>, bool> holds)
    {
        ArgumentNullException.ThrowIfNull(holds);
        return Always<TState, object>(name, (states, _) => holds(states));
    }

    /// <summary>A condition that holds after every change, and that depends on earlier states.</summary>
    /// <param name="holds">
    /// Receives the last state of each running replica, in the order of their IDs, and a history object that it may
    /// change. Each run has one such object, which survives crashes.
    /// </param>
    public static ReplicaInvariant Always<TState, TMemory>(
        string name, Func<IReadOnlyList<TState>, TMemory, bool> holds)
        where TMemory : new()
    {
        ArgumentNullException.ThrowIfNull(holds);
        return new(name, typeof(TState), () =>
        {
            var memory = new TMemory();
            return (replica, _, running) =>
                holds([.. running.Cast<TState>()], memory) ? null : $"it does not hold after a step of {replica}";
        });
    }

    /// <summary>No two replicas ever claim the same value, not even at different times.</summary>
    /// <param name="claim">
    /// Returns the value that a replica claims in this state, such as the term that it leads, or null. Values are
    /// compared by <see cref="object.Equals(object)"/>.
    /// </param>
    public static ReplicaInvariant Exclusive<TState>(string name, Func<TState, object?> claim)
    {
        ArgumentNullException.ThrowIfNull(claim);
        return new(name, typeof(TState), () =>
        {
            var claimants = new Dictionary<object, ReplicaId>();
            return (replica, state, _) =>
                claim((TState)state) is not { } value || claimants.TryAdd(value, replica) || claimants[value] == replica
                    ? null
                    : FormattableString.Invariant($"{claimants[value]} and {replica} both claim {value}");
        });
    }
}
