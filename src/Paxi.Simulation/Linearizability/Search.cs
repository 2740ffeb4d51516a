using System.Numerics;

namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Searches for a linearization of a partition. The method is Wing and Gong's depth-first search over the operations
/// that may come next (J. M. Wing, C. Gong, "Testing and Verifying Concurrent Objects", JPDC 17, 1993), with Lowe's two
/// improvements: configurations met before are not entered again, and an operation is linearized only when a return
/// demands it (G. Lowe, "Testing for linearizability", Concurrency and Computation 29(4), 2017, sections 4 and 5). An
/// operation is open if it was called and is not linearized yet. Each further pruning rule says why it is safe.
/// </summary>
internal sealed class Search
{
    private readonly Problem _problem;
    private readonly SearchBudget _budget;
    private readonly Slots _slots;
    private readonly ValueCounts _counts;
    private readonly Candidates _candidates;
    private readonly ConfigurationSet _visited;
    private readonly StateTable? _states;
    private readonly bool[] _isReadOnly;
    private readonly int[] _occupant;
    private readonly ulong[] _open;
    private readonly List<Frame> _frames = [];
    private readonly List<ulong> _savedOpen = [];
    private readonly List<int> _choices = [];
    private readonly List<int> _order = [];
    private int _position;
    private int _state;
    private long _reportedBytes;
    private bool _started;

    /// <summary>Prepares the search of a problem; <see cref="Run()"/> runs it, once.</summary>
    public Search(Problem problem, SearchBudget budget)
    {
        _problem = problem;
        _budget = budget;
        _slots = new Slots(problem);
        _counts = new ValueCounts(problem);
        _open = new ulong[_slots.KnownWords + _slots.OptionalWords];
        _occupant = new int[_open.Length * 64];
        Array.Fill(_occupant, -1);
        _visited = new ConfigurationSet(_slots.KnownWords, _slots.OptionalWords);
        _states = problem.IsSimple ? null : new StateTable(problem.Initial);
        _state = _states?.Initial ?? (problem.Initial.Length > 0 ? problem.Initial[0] : 0);
        _isReadOnly = new bool[problem.Count];
        for (int operation = 0; operation < problem.Count; operation++)
        {
            _isReadOnly[operation] = !problem.StepsOf(operation).ContainsAnyWrite();
        }

        _candidates = new Candidates(problem);
    }

    /// <summary>A configuration to which the search can backtrack, and the next candidate to try there.</summary>
    private readonly record struct Frame(int Position, int State, int Linearized, int FirstChoice, int NextChoice);

    /// <summary>The linearization that was found, without optional operations that did not happen.</summary>
    public IReadOnlyList<int> Order => _order;

    /// <summary>Runs the search to its end or to a limit.</summary>
    public Verdict Run()
    {
        try
        {
            return Run(long.MaxValue);
        }
        finally
        {
            Release();
        }
    }

    /// <summary>
    /// Starts or continues the search, and returns an unknown verdict after visiting this many configurations. Call
    /// <see cref="Release"/> when the search is no longer needed.
    /// </summary>
    public Verdict Run(long configurations)
    {
        if (!_started)
        {
            _started = true;
            if (_counts.Phantom() >= 0)
            {
                return Verdict.No;
            }

            LinearizeReads();
            if (AdvanceToNextChoice())
            {
                return Verdict.Yes;
            }

            Push();
        }

        return Explore(configurations);
    }

    /// <summary>The memory that it holds.</summary>
    public long HeldBytes => Bytes();

    /// <summary>Gives back the memory that it took from the budget.</summary>
    public void Release()
    {
        _budget.Return(_reportedBytes);
        _reportedBytes = 0;
    }

    private Verdict Explore(long configurations)
    {
        int steps = 0;
        while (_frames.Count > 0)
        {
            if (configurations-- <= 0)
            {
                return Verdict.Unknown;
            }

            if (++steps >= _budget.Interval)
            {
                long bytes = Bytes();
                if (!_budget.Take(bytes - _reportedBytes, steps))
                {
                    _reportedBytes = bytes;
                    return Verdict.Unknown;
                }

                (_reportedBytes, steps) = (bytes, 0);
            }

            Frame frame = _frames[^1];
            Restore(frame);
            if (frame.NextChoice == _choices.Count)
            {
                Pop(frame);
                continue;
            }

            _frames[^1] = frame with { NextChoice = frame.NextChoice + 1 };
            if (!Linearize(_choices[frame.NextChoice]))
            {
                continue;
            }

            if (AdvanceToNextChoice())
            {
                return Verdict.Yes;
            }

            if (_visited.Add(_position, _state, _open))
            {
                Push();
            }
        }

        return Verdict.No;
    }

    /// <summary>An estimate of the memory in use. A saved word has 8 bytes, and a frame 20.</summary>
    private long Bytes() =>
        _visited.Bytes + (_states?.Bytes ?? 0) + (_savedOpen.Capacity * 8L) + (_frames.Capacity * 20L);

    /// <summary>Goes over the events until a return demands an operation that is not linearized yet.</summary>
    /// <returns>True when there is none: everything that must happen has happened.</returns>
    private bool AdvanceToNextChoice()
    {
        int[] events = _problem.Events;
        for (; _position < events.Length; _position++)
        {
            int operation = events[_position] >> 1;
            if ((events[_position] & 1) == 0)
            {
                Open(operation);
                if (_isReadOnly[operation] && IsReady(operation) && IsEnabled(operation))
                {
                    AppendToOrder(operation);
                }
            }
            else if (IsOpen(operation))
            {
                return false;
            }
        }

        return true;
    }

    private void Push()
    {
        int first = _choices.Count;
        _candidates.Collect(_problem.Events[_position] >> 1, this, _choices);
        _frames.Add(new Frame(_position, _state, _order.Count, first, first));
        _savedOpen.AddRange(_open);
    }

    private void Pop(Frame frame)
    {
        _choices.RemoveRange(frame.FirstChoice, _choices.Count - frame.FirstChoice);
        _savedOpen.RemoveRange(_savedOpen.Count - _open.Length, _open.Length);
        _frames.RemoveAt(_frames.Count - 1);
    }

    private void Restore(Frame frame)
    {
        while (_position > frame.Position)
        {
            int callOrReturn = _problem.Events[--_position];
            if ((callOrReturn & 1) == 0)
            {
                _occupant[_slots.Of[callOrReturn >> 1]] = _slots.PreviousInSlot[callOrReturn >> 1];
            }
        }

        for (int index = _order.Count - 1; index >= frame.Linearized; index--)
        {
            _counts.Restore(_order[index]);
        }

        _order.RemoveRange(frame.Linearized, _order.Count - frame.Linearized);
        _state = frame.State;
        _savedOpen.CopyTo(_savedOpen.Count - _open.Length, _open, 0, _open.Length);
    }

    /// <summary>Linearizes an enabled operation, and the reads and hidden writes that need no choice.</summary>
    /// <returns>False if the new state is a dead end.</returns>
    private bool Linearize(int operation)
    {
        if (_problem.IsSimple && _problem.StepsOf(operation)[0].Requirement == Requirement.None)
        {
            LinearizeHiddenWrites(operation);
        }

        AppendToOrder(operation);
        int previousState = _state;
        _state = StateAfter(operation, previousState);
        if (OverwritesNeededValue(operation, previousState))
        {
            return false;
        }

        LinearizeReads();
        return true;
    }

    /// <summary>
    /// A blind write hides the write just before it. So an open blind write is placed there if no step can still use
    /// its value or notice its absence. This is safe: any linearization can move it there from a later position,
    /// because no step observed it.
    /// </summary>
    private void LinearizeHiddenWrites(int writer)
    {
        if (_problem.HasNegatives)
        {
            return;
        }

        for (int word = 0; word < _slots.KnownWords; word++)
        {
            for (ulong bits = _open[word]; bits != 0; bits &= bits - 1)
            {
                int operation = _occupant[(word * 64) + BitOperations.TrailingZeroCount(bits)];
                Step step = _problem.StepsOf(operation)[0];
                if (operation != writer && step.Requirement == Requirement.None && _counts.IsUnused(step.Write)
                    && IsReady(operation))
                {
                    AppendToOrder(operation);
                }
            }
        }
    }

    /// <summary>
    /// Linearizes all open reads that match the current state. They change nothing, so any linearization can move them
    /// here from a later position.
    /// </summary>
    private void LinearizeReads()
    {
        bool needsAnotherPass = true;
        while (needsAnotherPass)
        {
            needsAnotherPass = false;
            for (int word = 0; word < _slots.KnownWords; word++)
            {
                for (ulong bits = _open[word]; bits != 0; bits &= bits - 1)
                {
                    int operation = _occupant[(word * 64) + BitOperations.TrailingZeroCount(bits)];
                    if (_isReadOnly[operation] && IsEnabled(operation) && IsReady(operation))
                    {
                        AppendToOrder(operation);
                        needsAnotherPass = _problem.HasPredecessors;
                    }
                }
            }
        }
    }

    private bool OverwritesNeededValue(int operation, int previousState)
    {
        if (_states is null)
        {
            return _state != previousState && _counts.IsIrreplaceable(previousState);
        }

        foreach (Step step in _problem.StepsOf(operation))
        {
            int value = _states.Get(previousState, step.Key);
            if (value != _states.Get(_state, step.Key) && _counts.IsIrreplaceable(value))
            {
                return true;
            }
        }

        return false;
    }

    private void AppendToOrder(int operation)
    {
        int slot = _slots.Of[operation];
        _open[slot >> 6] &= ~(1UL << slot);
        _order.Add(operation);
        _counts.Remove(operation);
    }

    private void Open(int operation)
    {
        int slot = _slots.Of[operation];
        _open[slot >> 6] |= 1UL << slot;
        _occupant[slot] = operation;
    }

    private bool IsOpen(int operation)
    {
        int slot = _slots.Of[operation];
        return _occupant[slot] == operation && (_open[slot >> 6] & (1UL << slot)) != 0;
    }

    /// <summary>The bits of the open operations.</summary>
    internal ReadOnlySpan<ulong> OpenBits => _open;

    /// <summary>The operation that has a bit now.</summary>
    internal int Occupant(int slot) => _occupant[slot];

    /// <summary>Whether the client's preceding operation, if it matters, has been linearized.</summary>
    internal bool IsReady(int operation) =>
        _problem.Predecessor[operation] < 0 || !IsOpen(_problem.Predecessor[operation]);

    /// <summary>Whether the operation would return its recorded results in the current state.</summary>
    internal bool IsEnabled(int operation) =>
        _states is null ? _problem.StepsOf(operation)[0].Allows(_state) : StateAfter(operation, _state) >= 0;

    private int StateAfter(int operation, int state)
    {
        ReadOnlySpan<Step> steps = _problem.StepsOf(operation);
        if (_states is null)
        {
            return steps[0].After(state);
        }

        foreach (Step step in steps)
        {
            int value = _states.Get(state, step.Key);
            if (!step.Allows(value))
            {
                return -1;
            }

            int after = step.After(value);
            state = after == value ? state : _states.With(state, step.Key, after);
        }

        return state;
    }
}

/// <summary>Small helpers over steps.</summary>
internal static class StepSpans
{
    /// <summary>Whether any of the steps may write.</summary>
    public static bool ContainsAnyWrite(this ReadOnlySpan<Step> steps)
    {
        foreach (Step step in steps)
        {
            if (!step.IsReadOnly)
            {
                return true;
            }
        }

        return false;
    }
}
