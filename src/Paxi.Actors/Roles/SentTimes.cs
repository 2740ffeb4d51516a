namespace Paxi.Actors.Detector;

/// <summary>The send times of the latest requests by number, so that a reply gives the round-trip time.</summary>
/// <param name="first">
/// The number before the first one. If replies to an earlier start may arrive, it must differ at each start.
/// </param>
/// <param name="remembered">How many requests it keeps.</param>
internal sealed class SentTimes(long first = 0, int remembered = 64)
{
    private readonly long _first = first;
    private readonly TimeSpan[] _times = new TimeSpan[remembered];

    /// <summary>The number of the last one.</summary>
    public long Last { get; private set; } = first;

    /// <summary>Records the send time of the next request, and returns its number.</summary>
    public long Add(TimeSpan now)
    {
        Last++;
        _times[Last % _times.Length] = now;
        return Last;
    }

    /// <summary>False for one that was never sent, or so long ago that it is forgotten.</summary>
    public bool TryFind(long number, out TimeSpan time)
    {
        var isKnown = number > _first && number <= Last && number > Last - _times.Length;
        time = isKnown ? _times[number % _times.Length] : default;
        return isKnown;
    }
}
