namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Assigns each operation a bit in the set of open operations of <see cref="Search"/>. A completed operation frees its
/// bit when it returns, for reuse. Operations of unknown outcome keep theirs, in separate words after the others.
/// </summary>
internal sealed class Slots
{
    /// <summary>Assigns the bits of a problem's operations.</summary>
    public Slots(Problem problem)
    {
        Of = new int[problem.Count];
        PreviousInSlot = new int[problem.Count];
        var free = new PriorityQueue<int, int>();
        var occupant = new List<int>();
        foreach (int happening in problem.Events)
        {
            int operation = happening >> 1;
            if ((happening & 1) != 0)
            {
                free.Enqueue(Of[operation], Of[operation]);
            }
            else if (!problem.IsOptional(operation))
            {
                if (free.Count == 0)
                {
                    free.Enqueue(occupant.Count, occupant.Count);
                    occupant.Add(-1);
                }

                int slot = free.Dequeue();
                Of[operation] = slot;
                PreviousInSlot[operation] = occupant[slot];
                occupant[slot] = operation;
            }
        }

        KnownWords = Words(occupant.Count);
        int optional = KnownWords * 64;
        for (int operation = 0; operation < problem.Count; operation++)
        {
            if (problem.IsOptional(operation))
            {
                Of[operation] = optional++;
                PreviousInSlot[operation] = -1;
            }
        }

        OptionalWords = Words(optional - (KnownWords * 64));
    }

    /// <summary>The bit of each operation.</summary>
    public int[] Of { get; }

    /// <summary>Which operation had the bit before; -1 for none.</summary>
    public int[] PreviousInSlot { get; }

    /// <summary>Words of 64 bits for the operations that must happen.</summary>
    public int KnownWords { get; }

    /// <summary>Words of 64 bits for the operations that may happen.</summary>
    public int OptionalWords { get; }

    private static int Words(int bits) => (bits + 63) / 64;
}
