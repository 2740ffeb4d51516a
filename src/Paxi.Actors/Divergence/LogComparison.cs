using Paxi.Actors.Stamps;

namespace Paxi.Actors.Divergence;

/// <summary>Compares running hashes to check that a peer has executed the same entries of one log.</summary>
internal sealed class LogComparison(RunningHash own)
{
    /// <summary>A hash from the peer that waits until this replica has executed its slot.</summary>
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
            // The oldest hash is kept. Otherwise a replica that always lags would never compare one.
            _ahead = peer;
        }
    }

    private void CompareNow(LogHash peer)
    {
        switch (own.Matches(peer))
        {
            case true:
                AgreesAt = Math.Max(AgreesAt, peer.Slot);

                // Equal hashes after a mismatch mean that a snapshot has replaced one replica's state.
                DiffersAt = peer.Slot >= DiffersAt ? null : DiffersAt;
                break;
            case false:
                DiffersAt = Math.Min(DiffersAt ?? long.MaxValue, peer.Slot);
                break;
        }
    }
}
