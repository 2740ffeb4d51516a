namespace Paxi.Actors.Detector;

/// <summary>When the last questions left, by their numbers: an answer tells how long it was under way.</summary>
/// <param name="first">The number before the first one. Where answers to a former start may come, it must be another at each start.</param>
internal sealed class SentTimes(long first = 0)
{
    private const int Remembered = 64;
    private readonly long _first = first;
    private readonly TimeSpan[] _times = new TimeSpan[Remembered];

    /// <summary>The number of the last one.</summary>
    public long Last { get; private set; } = first;

    /// <summary>Puts down when the next one leaves; returns its number.</summary>
    public long Add(TimeSpan now)
    {
        Last++;
        _times[Last % Remembered] = now;
        return Last;
    }

    /// <summary>False for one that was never sent, or so long ago that it is forgotten.</summary>
    public bool TryFind(long number, out TimeSpan time)
    {
        var isKnown = number > _first && number <= Last && number > Last - Remembered;
        time = isKnown ? _times[number % Remembered] : default;
        return isKnown;
    }
}
