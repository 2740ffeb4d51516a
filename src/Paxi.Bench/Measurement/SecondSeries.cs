using HdrHistogram;

namespace Paxi.Bench.Measurement;

/// <summary>Accumulates the operations that ended in one second, or a subset of them.</summary>
internal sealed class SecondCount
{
    private const double PerMillisecond = 1e6;
    private const long Lowest = 1000;
    private const long Highest = 3_600_000_000_000;

    /// <summary>Two significant digits are enough for one second, and keep the many histograms small.</summary>
    private readonly IntHistogram _latencies = new(Lowest, Highest, 2);

    public long Operations { get; private set; }

    public long Errors { get; set; }

    public long Unknown { get; set; }

    public long Missed { get; set; }

    public bool IsEmpty => Operations + Errors + Unknown + Missed == 0;

    public void Done(long nanoseconds)
    {
        Operations++;
        _latencies.RecordValue(nanoseconds);
    }

    public void Add(SecondCount other)
    {
        Operations += other.Operations;
        Errors += other.Errors;
        Unknown += other.Unknown;
        Missed += other.Missed;
        _latencies.Add(other._latencies);
    }

    public void Clear()
    {
        (Operations, Errors, Unknown, Missed) = (0, 0, 0, 0);
        _latencies.Reset();
    }

    public SecondSample ToSample(int second) =>
        new(second, Operations, Errors, Unknown, At(50), At(99)) { Missed = Missed };

    private double At(double percentile) => Operations == 0 ? 0 : _latencies.GetValueAtPercentile(percentile) / PerMillisecond;
}

/// <summary>
/// The per-second statistics of a run. Thread-safe. To bound memory, only the latest seconds keep their histograms, and
/// older ones keep their percentiles. A late addition to an older second changes only its counts.
/// </summary>
internal sealed class SecondSeries(int maxSeconds)
{
    /// <summary>How many seconds keep their histograms. No thread should lag that far behind.</summary>
    private const int OpenSeconds = 60;

    private readonly Lock _lock = new();
    private readonly List<SecondSample> _closed = [];
    private readonly List<SecondCount> _open = [];

    /// <param name="second">The zero-based second. Seconds beyond the limit are ignored.</param>
    public void Add(int second, SecondCount count)
    {
        if (second >= maxSeconds)
        {
            return;
        }

        lock (_lock)
        {
            if (second < _closed.Count)
            {
                var closed = _closed[second];
                _closed[second] = closed with
                {
                    Operations = closed.Operations + count.Operations,
                    Errors = closed.Errors + count.Errors,
                    Unknown = closed.Unknown + count.Unknown,
                    Missed = closed.Missed + count.Missed,
                };
                return;
            }

            while (second - _closed.Count >= _open.Count)
            {
                _open.Add(new SecondCount());
                if (_open.Count > OpenSeconds)
                {
                    _closed.Add(_open[0].ToSample(_closed.Count));
                    _open.RemoveAt(0);
                }
            }

            _open[second - _closed.Count].Add(count);
        }
    }

    public IReadOnlyList<SecondSample> Samples()
    {
        lock (_lock)
        {
            return [.. _closed, .. _open.Select((count, index) => count.ToSample(_closed.Count + index))];
        }
    }
}
