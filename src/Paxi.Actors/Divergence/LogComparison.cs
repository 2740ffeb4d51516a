using Paxi.Actors.Stamps;

namespace Paxi.Actors.Divergence;

/// <summary>Whether one peer has executed the same entries of one log as this replica.</summary>
internal sealed class LogComparison(RunningHash own)
{
    /// <summary>A hash of a slot that was not executed here when it arrived.</summary>
    private LogHash? _ahead;

    /// <summary>The last slot that the peer has executed, as far as it has reported.</summary>
    public long? Reported { get; set; }

    /// <summary>The highest slot at which the hashes were equal; -1 if there is none.</summary>
    public long AgreesAt { get; private set; } = -1;

    /// <summary>The lowest slot at which the hashes differed; null if they do not.</summary>
    public long? DiffersAt { get; private set; }

    public void Compare(LogHash peer)
    {
        var executed = own.Latest.Slot;
        if (_ahead is { } earlier && earlier.Slot <= executed)
        {
            _ahead = null;
            CompareNow(earlier);
        }

        if (peer.Slot <= executed)
        {
            CompareNow(peer);
        }
        else if (_ahead is not { } waiting || peer.Slot < waiting.Slot)
        {
            // The oldest one stays, or a replica that always lags would never reach any.
            _ahead = peer;
        }
    }

    private void CompareNow(LogHash peer)
    {
        switch (own.Matches(peer))
        {
            case true:
                AgreesAt = Math.Max(AgreesAt, peer.Slot);

                // A snapshot has replaced the state of one of the two.
                DiffersAt = peer.Slot >= DiffersAt ? null : DiffersAt;
                break;
            case false:
                DiffersAt = Math.Min(DiffersAt ?? long.MaxValue, peer.Slot);
                break;
        }
    }
}
