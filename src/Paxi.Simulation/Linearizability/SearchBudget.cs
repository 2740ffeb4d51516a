using System.Diagnostics;

namespace Paxi.TestKit.Linearizability;

/// <summary>
/// One partition's share of the limits of a linearizability check, so that a hard partition cannot starve the others.
/// Not thread-safe.
/// </summary>
/// <param name="time">The time limit, counted from now.</param>
/// <param name="bytes">The memory limit for visited configurations (search states).</param>
/// <param name="configurations">The most configurations that searches may visit.</param>
internal sealed class SearchBudget(TimeSpan time, long bytes, long configurations)
{
    private long _started = Stopwatch.GetTimestamp();
    private TimeSpan _time = time;
    private long _byteLimit = bytes;
    private long _bytes;
    private long _configurations;

    /// <summary>How many configurations a search visits between two checks of the budget.</summary>
    public int Interval { get; } = (int)Math.Clamp(configurations / 16, 1, 1024);

    /// <summary>Which limit was reached, in words; null while there is something left.</summary>
    public string? Exhausted { get; private set; }

    /// <summary>The time that is left.</summary>
    public TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (_time - Stopwatch.GetElapsedTime(_started)).Ticks));

    /// <summary>Charges the resources that a search has used since its last call.</summary>
    /// <returns>False when a limit is reached.</returns>
    public bool Take(long usedBytes, long usedConfigurations)
    {
        _bytes += usedBytes;
        _configurations += usedConfigurations;
        if (_configurations > configurations)
        {
            Exhausted ??= $"the limit of {configurations} configurations was reached";
        }

        if (_bytes > _byteLimit)
        {
            Exhausted ??= $"the memory limit of {_byteLimit >> 20} MB was reached";
        }

        if (Stopwatch.GetElapsedTime(_started) >= _time)
        {
            Exhausted ??= $"the time limit of {_time.TotalSeconds:0.###} s was reached";
        }

        return Exhausted is null;
    }

    /// <summary>Gives memory back that a finished search held.</summary>
    public void Return(long usedBytes) => _bytes -= usedBytes;

    /// <summary>Sets new time and memory limits. The count of visited configurations is kept.</summary>
    public void Renew(TimeSpan time, long bytes)
    {
        (_started, _time, _byteLimit) = (Stopwatch.GetTimestamp(), time, bytes);
        Exhausted = _configurations > configurations ? Exhausted : null;
    }
}
