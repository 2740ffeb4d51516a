namespace Paxi.Actors.StateMachines;

/// <summary>The limits of the session table. All but those of results must be the same on every replica.</summary>
/// <param name="MaxSessions">
/// The size of the table. When it is full, the least recently used session is evicted.
/// </param>
/// <param name="MaxOutstanding">How far a sequence number may be above the session's lowest outstanding one.</param>
public sealed record SessionLimits(int MaxSessions = 65_536, int MaxOutstanding = 16_384)
{
    /// <summary>
    /// The maximum bytes of results stored for one session. Beyond it, the results with the lowest sequence numbers are
    /// dropped.
    /// </summary>
    public int MaxSessionResultBytes { get; init; } = 8 << 20;

    /// <summary>
    /// The maximum bytes of results stored for all sessions. Beyond it, the results of the least recently used session
    /// are dropped. A replica whose heap is below 8 GiB lowers this limit in proportion.
    /// </summary>
    public long MaxResultBytes { get; init; } = 256L << 20;

    /// <summary>
    /// Whether a session is opened by its first write instead of a separate command. This suits protocols with several
    /// session tables, where a client cannot know which one it will need. It is equally safe, because an ID at or below
    /// an evicted one is never opened again. However, a client may learn of an eviction too late to know the outcome of
    /// its write.
    /// </summary>
    public bool OpensByUse { get; init; }

    /// <summary>
    /// Whether the protocol never proposes a command twice that the client sent once. A write of an evicted session is
    /// then also answered with <see cref="Commands.CommandStatus.NotRepeated"/>.
    /// </summary>
    public bool IsProposedOnce { get; init; }

    /// <summary>
    /// Whether a full table evicts the session that was opened first instead of the least recently used one. This suits
    /// protocols whose replicas open sessions in the same order but use them in different orders.
    /// </summary>
    public bool ForgetsFirstOpened { get; init; }

    /// <summary>
    /// Shrinks <see cref="MaxResultBytes"/> in proportion to a heap below 8 GiB. Replicas may then keep different
    /// results, which is safe because results never decide whether a command is executed.
    /// </summary>
    /// <param name="heapBytes">Null if it is not known.</param>
    internal SessionLimits Within(long? heapBytes)
    {
        const double FullHeapBytes = 8L << 30;
        var scaled = (long)(MaxResultBytes * Math.Min((heapBytes ?? FullHeapBytes) / FullHeapBytes, 1));
        return this with { MaxResultBytes = Math.Min(MaxResultBytes, Math.Max(scaled, MaxSessionResultBytes)) };
    }

    /// <exception cref="ArgumentOutOfRangeException">A limit is below 1.</exception>
    internal SessionLimits Checked()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxSessions, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxOutstanding, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxSessionResultBytes, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxResultBytes, 1);
        return this;
    }
}
