namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Sends the reads of an object straight to its owner while quorums refuse them, because a refused read pays for both
/// attempts. It counts reads instead of time, so it works at any rate.
/// </summary>
internal struct QuorumReadBackOff
{
    /// <summary>The reads that are skipped after one failure. Each further failure doubles that.</summary>
    private const int FirstSkips = 4;
    private const int MaxDoublings = 6;

    /// <summary>The failures of concurrent reads add up to at most this many.</summary>
    private const int MaxSkips = 1024;

    private ushort _skips;
    private byte _doublings;

    /// <summary>Call this for each read that could ask a quorum.</summary>
    public bool SkipsNext()
    {
        var skips = _skips > 0;
        _skips -= (ushort)(skips ? 1 : 0);
        return skips;
    }

    public void OnFailed()
    {
        _skips = (ushort)Math.Min(_skips + (FirstSkips << _doublings), MaxSkips);
        _doublings = (byte)Math.Min(_doublings + 1, MaxDoublings);
    }

    public void OnConfirmed() => _doublings = (byte)Math.Max(_doublings - 1, 0);
}
