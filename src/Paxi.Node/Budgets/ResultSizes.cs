namespace Paxi.Node.Budgets;

/// <summary>
/// Remembers the sizes of recent responses, because a request must reserve memory before it knows its result. To
/// reserve the largest result for every read would allow only a few reads in each round trip. Thread-safe.
/// </summary>
internal sealed class ResultSizes
{
    private const int Slots = 16_384;

    /// <summary>Each slot has the hash of a request in its upper half, and the size in its lower half.</summary>
    private readonly long[] _slots = new long[Slots];
    private readonly int[] _running = new int[Slots];

    /// <summary>Changes and returns the approximate number of running requests with this hash.</summary>
    public int AddRunning(int hash, int change) => Interlocked.Add(ref _running[hash & (Slots - 1)], change);

    public int? Find(int hash) =>
        Volatile.Read(ref _slots[hash & (Slots - 1)]) is var slot && (int)(slot >> 32) == hash ? (int)slot : null;

    public void Record(int hash, int bytes) =>
        Volatile.Write(ref _slots[hash & (Slots - 1)], ((long)hash << 32) | (uint)bytes);
}
