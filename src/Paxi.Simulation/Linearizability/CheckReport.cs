using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Linearizability;

/// <summary>The result of a linearizability check.</summary>
public enum Verdict
{
    /// <summary>Linearizable: an order of the operations exists that explains every answer.</summary>
    Yes,

    /// <summary>Not linearizable: no order explains every answer.</summary>
    No,

    /// <summary>A limit was reached before either was proven.</summary>
    Unknown,
}

/// <summary>The resource limits of a check. Reaching one gives <see cref="Verdict.Unknown"/>, never a yes.</summary>
public sealed record CheckLimits
{
    /// <summary>
    /// Wall-clock time of the whole check, without the shrinking of a violation. Partitions that are hard share it
    /// evenly.
    /// </summary>
    public TimeSpan Time { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The memory, in bytes, in which the searches of all partitions together may store configurations. Each partition
    /// gets a share.
    /// </summary>
    public long MemoryBytes { get; init; } = 1L << 30;

    /// <summary>
    /// How many configurations the search may visit in each partition. The total over all partitions is limited only by
    /// time.
    /// </summary>
    public long Configurations { get; init; } = long.MaxValue;

    /// <summary>How many partitions are checked in parallel. With 0, one is checked on each core.</summary>
    public int Parallelism { get; init; }

    /// <summary>Wall-clock time for making a violation's fragment short.</summary>
    public TimeSpan ShrinkTime { get; init; } = TimeSpan.FromSeconds(5);
}

/// <summary>An operation of a fragment: a small part of a history that is not linearizable.</summary>
/// <param name="Operation">The operation as recorded.</param>
/// <param name="IsOpen">
/// True when it was in progress at the moment at which the fragment begins or ends, or is of unknown outcome: the
/// fragment is impossible whether or not it took effect in it.
/// </param>
/// <param name="IsImpossible">True for the operation whose answer no order of the fragment explains.</param>
internal sealed record FragmentOperation(Operation Operation, bool IsOpen, bool IsImpossible);

/// <summary>The outcome of a check.</summary>
public sealed record CheckReport
{
    /// <summary>The verdict text for a protocol that does not guarantee linearizability. It is not a failure.</summary>
    public const string NotPromised = "not linearizable, and it does not promise to be";

    /// <summary>Yes, no, or unknown.</summary>
    public required Verdict Verdict { get; init; }

    /// <summary>How many operations the history has.</summary>
    public required int Operations { get; init; }

    /// <summary>
    /// The number of independent partitions of the history. A partition is one key, or a set of keys that transactions
    /// connect.
    /// </summary>
    public required int Partitions { get; init; }

    /// <summary>
    /// For a violation, the fragment's keys, separated by commas. For an undecided check, the keys of the undecided
    /// partition. Null if the history is linearizable.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>A one-line reason for the verdict, or null if the history is linearizable.</summary>
    public string? Reason { get; init; }

    /// <summary>
    /// For a violation, operations that contradict each other, sorted by start time. Their results depend on no other
    /// operation, so they prove that the history is not linearizable.
    /// </summary>
    internal IReadOnlyList<FragmentOperation> Fragment { get; init; } = [];

    /// <summary>
    /// Whether the fragment is contradictory for every initial value of its key, so that earlier operations do not
    /// matter.
    /// </summary>
    public bool FromAnyState { get; init; }

    /// <summary>For a violation, all operations on the fragment's keys, sorted by start time.</summary>
    public IReadOnlyList<Operation> Neighbours { get; init; } = [];

    /// <summary>Wall-clock time of the check.</summary>
    public TimeSpan Elapsed { get; init; }
}
