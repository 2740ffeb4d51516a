namespace Paxi.Actors.Replicas;

/// <summary>The send times of the latest requests by number, so that a reply gives the round-trip time.</summary>
/// <param name="first">
/// Numbering starts after this value. It must differ at each restart if replies to earlier requests may still arrive.
/// </param>
/// <param name="remembered">The number of send times to keep.</param>
internal sealed class SentTimes(long first = 0, int remembered = 64)
{
    private readonly long _first = first;
    private readonly TimeSpan[] _times = new TimeSpan[remembered];

    /// <summary>The number of the latest request.</summary>
    public long Last { get; private set; } = first;

    /// <summary>Records the send time of the next request, and returns its number.</summary>
    public long Add(TimeSpan now)
    {
        Last++;
        _times[Last % _times.Length] = now;
        return Last;
    }

    /// <summary>Returns false if the request was never sent, or if its send time is no longer kept.</summary>
    public bool TryFind(long number, out TimeSpan time)
    {
        var isKnown = number > _first && number <= Last && number > Last - _times.Length;
        time = isKnown ? _times[number % _times.Length] : default;
        return isKnown;
    }
}
