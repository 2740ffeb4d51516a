namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Prunes the linearizability search. For each value, it counts the remaining operations that require it, may observe
/// it, and may write it. Overwriting a required value that none of them can write again is a dead end, which the search
/// thus finds long before it reaches the operation that requires the value.
/// </summary>
internal sealed class ValueCounts
{
    private readonly Problem _problem;
    private readonly int[] _needing;
    private readonly int[] _using;
    private readonly int[] _writing;

    /// <summary>Counts all operations of the problem.</summary>
    public ValueCounts(Problem problem)
    {
        _problem = problem;
        _needing = new int[problem.ValueCount];
        _using = new int[problem.ValueCount];
        _writing = new int[problem.ValueCount];
        for (int operation = 0; operation < problem.Count; operation++)
        {
            Change(operation, 1);
        }
    }

    /// <summary>Removes an operation from the counts when it is linearized.</summary>
    public void Remove(int operation) => Change(operation, -1);

    /// <summary>Counts an operation again when the search backtracks.</summary>
    public void Restore(int operation) => Change(operation, 1);

    /// <summary>Whether no remaining operation can observe the value.</summary>
    public bool IsUnused(int value) => _using[value] == 0;

    /// <summary>Whether a remaining operation requires the value, and none can write it.</summary>
    public bool IsIrreplaceable(int value) => _needing[value] > 0 && _writing[value] == 0;

    /// <summary>
    /// A value that is needed, is not there at the start, and is written by nobody; -1 if there is none.
    /// </summary>
    public int Phantom()
    {
        for (int value = 0; value < _needing.Length; value++)
        {
            if (IsIrreplaceable(value) && !_problem.Initial.Contains(value))
            {
                return value;
            }
        }

        return -1;
    }

    private void Change(int operation, int change)
    {
        bool isOptional = _problem.IsOptional(operation);
        foreach (Step step in _problem.StepsOf(operation))
        {
            if (step.Operand != Step.Nothing)
            {
                _using[step.Operand] += change;
                bool needs = step is { Requirement: Requirement.Equal, IsOuter: true } && !isOptional;
                _needing[step.Operand] += needs ? change : 0;
            }

            if (!step.IsReadOnly)
            {
                _writing[step.Write] += change;
            }
        }
    }
}
