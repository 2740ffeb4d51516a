using System.Numerics;

namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Limits and orders the branches of the linearizability <see cref="Search"/>. The search branches at the return of an
/// operation that is not linearized yet (the demanded operation), and may then linearize any open one (called, but not
/// yet linearized). Writers of a value that the demanded operation needs come first, then the rest by end time.
/// </summary>
internal sealed class Candidates
{
    private readonly Problem _problem;
    private readonly int[] _classOf;
    private readonly int[] _earliestOfClass;
    private readonly int[] _classGeneration;
    private readonly int[] _wantedGeneration;
    private readonly List<int> _candidateClasses = [];

    /// <summary>
    /// Counts the calls of <see cref="Collect"/>. A class or value is marked if its entry in the arrays above equals
    /// this number, so those arrays never need to be cleared.
    /// </summary>
    private int _generation;

    /// <summary>Groups the problem's operations into classes of interchangeable ones.</summary>
    public Candidates(Problem problem)
    {
        _problem = problem;
        _wantedGeneration = new int[problem.ValueCount];
        _classOf = new int[problem.Count];
        var classOfStep = new Dictionary<Step, int>();
        int classCount = 0;
        for (int operation = 0; operation < problem.Count; operation++)
        {
            ReadOnlySpan<Step> steps = problem.StepsOf(operation);

            // Operations with the same single step are interchangeable. But if any operation must precede its client's
            // next one, which starts at the instant at which it ends, then every operation gets a class of its own.
            if (steps.Length != 1 || problem.HasPredecessors)
            {
                _classOf[operation] = classCount++;
            }
            else if (!classOfStep.TryGetValue(steps[0], out _classOf[operation]))
            {
                _classOf[operation] = classCount;
                classOfStep.Add(steps[0], classCount++);
            }
        }

        _earliestOfClass = new int[classCount];
        _classGeneration = new int[classCount];
    }

    /// <summary>Appends the candidates in the order of trial.</summary>
    /// <param name="demanded">The operation whose return demands that it be linearized.</param>
    /// <param name="search">The search in its present configuration.</param>
    /// <param name="choices">The list that receives the candidates.</param>
    public void Collect(int demanded, Search search, List<int> choices)
    {
        _generation++;
        _candidateClasses.Clear();
        bool hasNegativeStep = MarkWantedValues(search);
        int firstChoice = choices.Count;
        for (int word = 0; word < search.OpenBits.Length; word++)
        {
            for (ulong bits = search.OpenBits[word]; bits != 0; bits &= bits - 1)
            {
                int operation = search.Occupant((word * 64) + BitOperations.TrailingZeroCount(bits));
                if (IsWorthwhile(operation, search, hasNegativeStep))
                {
                    KeepEarliestOfClass(operation);
                }
            }
        }

        foreach (int classNumber in _candidateClasses)
        {
            InsertInTrialOrder(_earliestOfClass[classNumber], demanded, choices, firstChoice);
        }
    }

    /// <summary>Marks the values that the precondition of some open operation compares with.</summary>
    /// <returns>Whether some open operation may depend on a key not having a certain value.</returns>
    private bool MarkWantedValues(Search search)
    {
        bool hasNegativeStep = false;
        for (int word = 0; word < search.OpenBits.Length; word++)
        {
            for (ulong bits = search.OpenBits[word]; bits != 0; bits &= bits - 1)
            {
                int operation = search.Occupant((word * 64) + BitOperations.TrailingZeroCount(bits));
                foreach (Step step in _problem.StepsOf(operation))
                {
                    hasNegativeStep |= step.IsNegative;
                    if (step.Operand != Step.Nothing)
                    {
                        _wantedGeneration[step.Operand] = _generation;
                    }
                }
            }
        }

        return hasNegativeStep;
    }

    /// <summary>
    /// An optional operation (one with an unknown outcome) on one key is linearized only if an open operation asks for
    /// the value that it writes. Otherwise nothing that is linearized up to the demanded return notices it: if one of
    /// them writes the key, it might as well not have happened, and if none does, it might as well come later. (That
    /// does not carry over to several keys, of which some may be overwritten and others not.)
    /// </summary>
    private bool IsWorthwhile(int operation, Search search, bool hasNegativeStep)
    {
        ReadOnlySpan<Step> steps = _problem.StepsOf(operation);
        if (_problem.IsOptional(operation) && !hasNegativeStep && steps.Length == 1
            && _wantedGeneration[steps[0].Write] != _generation)
        {
            return false;
        }

        return search.IsReady(operation) && search.IsEnabled(operation);
    }

    /// <summary>
    /// Among operations with the same effect and requirement, keeps only the one that ends first. In a linearization
    /// that takes another one here, the two can be swapped.
    /// </summary>
    private void KeepEarliestOfClass(int operation)
    {
        int classNumber = _classOf[operation];
        if (_classGeneration[classNumber] != _generation)
        {
            _classGeneration[classNumber] = _generation;
            _earliestOfClass[classNumber] = operation;
            _candidateClasses.Add(classNumber);
        }
        else if (EndsBefore(operation, _earliestOfClass[classNumber]))
        {
            _earliestOfClass[classNumber] = operation;
        }
    }

    private bool EndsBefore(int operation, int other) =>
        _problem.End(operation) != _problem.End(other)
            ? _problem.End(operation) < _problem.End(other)
            : operation < other;

    private void InsertInTrialOrder(int operation, int demanded, List<int> choices, int firstChoice)
    {
        bool writesValue = WritesValueFor(operation, demanded);
        int index = choices.Count;
        while (index > firstChoice)
        {
            bool otherWritesValue = WritesValueFor(choices[index - 1], demanded);
            bool goesBefore = writesValue != otherWritesValue
                ? writesValue
                : EndsBefore(operation, choices[index - 1]);
            if (!goesBefore)
            {
                break;
            }

            index--;
        }

        choices.Insert(index, operation);
    }

    private bool WritesValueFor(int operation, int demanded)
    {
        foreach (Step wanted in _problem.StepsOf(demanded))
        {
            foreach (Step step in _problem.StepsOf(operation))
            {
                if (wanted.Requirement == Requirement.Equal && !step.IsReadOnly && step.Write == wanted.Operand)
                {
                    return true;
                }
            }
        }

        return false;
    }
}
