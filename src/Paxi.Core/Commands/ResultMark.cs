namespace Paxi.Actors.Commands;

/// <summary>
/// Remembers which cached command results one object held at the last call of <c>ObjectStates.ExpireResults</c>, so
/// that the next call drops those and keeps newer ones. A new mark covers no result.
/// </summary>
internal sealed class ResultMark
{
    /// <summary>Whether it covers every result, however new.</summary>
    public bool CoversAll { get; init; }

    /// <summary>The bytes of results that the last call dropped.</summary>
    public int DroppedBytes { get; internal set; }

    /// <summary>The bytes of results that the last call left for the next one.</summary>
    public int KeptBytes { get; internal set; }

    /// <summary>
    /// The highest covered sequence number of each session, ascending by session. A lower number is covered even if
    /// it is executed later: its client sent it earlier, so it also times out earlier.
    /// </summary>
    internal (ulong Session, long Sequence)[] Covered { get; set; } = [];
}
