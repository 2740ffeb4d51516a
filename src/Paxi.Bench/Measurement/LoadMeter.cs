using System.Diagnostics;
using HdrHistogram;

namespace Paxi.Bench.Measurement;

/// <summary>
/// Measures a load in the window from <see cref="Open()"/> to <see cref="Close()"/>. Thread-safe. Throughput counts the
/// operations that end in the window. Latency covers those that start in it, even if they end later, so that a stall at
/// the end is included.
/// </summary>
/// <remarks>The counters are striped by zone and client, to reduce contention and give per-zone latencies.</remarks>
internal sealed class LoadMeter
{
    /// <summary>The maximum number of seconds for which per-second counts are kept.</summary>
    public const int MaxSeconds = 86_400;

    /// <summary>The length of a tick, the shortest interval for which operations are counted.</summary>
    public static readonly TimeSpan TickLength = TimeSpan.FromMilliseconds(100);

    private const int Stripes = 16;
    private const int TicksPerSecond = 10;
    private const long LowestNanoseconds = 100;
    private const long HighestNanoseconds = 3_600_000_000_000;

    private readonly Stripe[] _stripes;
    private readonly int _zones;
    private readonly int _stripesPerZone;
    private readonly SecondSeries _seconds = new(MaxSeconds);
    private readonly LongHistogram _lateness = NewHistogram();
    private long _from = long.MaxValue;
    private long _to = long.MaxValue;
    private volatile string? _error;

    /// <param name="zones">The number of client zones. Client c is in zone c % zones.</param>
    public LoadMeter(int zones = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(zones, 1);
        _zones = zones;
        _stripesPerZone = Math.Max(1, Stripes / zones);
        _stripes = [.. Enumerable.Range(0, zones * _stripesPerZone).Select(_ => new Stripe(_seconds))];
    }

    /// <summary>When the window was opened, a <see cref="Stopwatch"/> timestamp.</summary>
    public long From => Volatile.Read(ref _from);

    /// <summary>When the window was closed; <see cref="long.MaxValue"/> until then.</summary>
    public long To => Volatile.Read(ref _to);

    /// <summary>The duration of the window.</summary>
    public TimeSpan Length => Stopwatch.GetElapsedTime(From, To);

    /// <summary>The message of the first error in the window; null if there is none.</summary>
    public string? FirstError => _error;

    /// <summary>The open-loop arrivals in the window that were dropped because all clients were busy.</summary>
    public long Missed => Sum(static stripe => stripe.Missed);

    public void Open() => Open(Stopwatch.GetTimestamp());

    public void Close() => Close(Stopwatch.GetTimestamp());

    /// <param name="now">A <see cref="Stopwatch"/> timestamp.</param>
    public void Open(long now) => Volatile.Write(ref _from, now);

    /// <param name="now">A <see cref="Stopwatch"/> timestamp.</param>
    public void Close(long now) => Volatile.Write(ref _to, now);

    /// <summary>Counts an arrival that was not started.</summary>
    /// <param name="intended">The timestamp of its scheduled start.</param>
    internal void Miss(long intended, int zone)
    {
        if (!IsInside(intended))
        {
            return;
        }

        var stripe = FirstStripeOf(zone);
        lock (stripe)
        {
            stripe.Miss(TickOf(intended));
        }
    }

    /// <summary>The missed arrivals of the zone with this zero-based index.</summary>
    internal long MissedIn(int zone)
    {
        var stripe = FirstStripeOf(zone);
        lock (stripe)
        {
            return stripe.Missed;
        }
    }

    /// <summary>Records how late the load generator started an operation of an open loop.</summary>
    public void Late(long intended, long actual)
    {
        if (IsInside(intended))
        {
            lock (_lateness)
            {
                _lateness.RecordValue(Nanoseconds(actual - intended));
            }
        }
    }

    /// <param name="client">The zero-based index of the client.</param>
    /// <param name="start">The <see cref="Stopwatch"/> time of sending, or an open loop's scheduled time.</param>
    /// <param name="end">The timestamp after the reply.</param>
    public void Record(int client, long start, long end, in LoadResult result)
    {
        var (startsInside, endsInside) = (IsInside(start), IsInside(end));
        if (!startsInside && !endsInside)
        {
            return;
        }

        var stripe = _stripes[(client % _zones * _stripesPerZone) + (client / _zones % _stripesPerZone)];
        var tick = endsInside ? TickOf(end) : -1;
        lock (stripe)
        {
            stripe.Record(result.Outcome, Nanoseconds(end - start), startsInside, tick);
        }

        if (result.Outcome != LoadOutcome.Done)
        {
            _error ??= result.Error;
        }
    }

    /// <summary>Operations done in the window so far.</summary>
    public long Operations => Sum(static stripe => stripe.Operations);

    public long Errors => Sum(static stripe => stripe.Errors);

    public long Unknown => Sum(static stripe => stripe.Unknown);

    /// <summary>The operations completed in each second of the window. The last second may be partial.</summary>
    public IReadOnlyList<long> PerSecond() => [.. PerTick().Chunk(TicksPerSecond).Select(static ticks => ticks.Sum())];

    /// <summary>The operations completed in each <see cref="TickLength"/> of the window.</summary>
    public IReadOnlyList<long> PerTick()
    {
        var ticks = new List<long>(new long[WholeTicks]);
        foreach (var stripe in _stripes)
        {
            lock (stripe)
            {
                for (var tick = 0; tick < stripe.Ticks.Count; tick++)
                {
                    if (tick == ticks.Count)
                    {
                        ticks.Add(0);
                    }

                    ticks[tick] += stripe.Ticks[tick];
                }
            }
        }

        return ticks;
    }

    /// <summary>The counts and latency percentiles of the operations that ended in each second.</summary>
    public IReadOnlyList<SecondSample> Samples()
    {
        foreach (var stripe in _stripes)
        {
            lock (stripe)
            {
                stripe.Flush();
            }
        }

        var samples = _seconds.Samples().ToList();
        while (samples.Count * TicksPerSecond < WholeTicks)
        {
            samples.Add(new SecondSample(samples.Count, 0, 0, 0, 0, 0));
        }

        return samples;
    }

    /// <summary>The latencies of all clients, in nanoseconds.</summary>
    public LongHistogram Latencies() => Merge(_stripes);

    /// <summary>The latencies of each zone's clients, in nanoseconds; empty with a single zone.</summary>
    public IReadOnlyList<LongHistogram> ZoneLatencies() => _zones == 1
        ? []
        : [.. Enumerable.Range(0, _zones).Select(zone => Merge(_stripes.AsSpan(zone * _stripesPerZone, _stripesPerZone)))];

    /// <summary>The delays recorded by <see cref="Late"/>, in nanoseconds; empty for a closed loop.</summary>
    public LongHistogram Lateness()
    {
        lock (_lateness)
        {
            return (LongHistogram)_lateness.Copy();
        }
    }

    private static LongHistogram NewHistogram() => new(LowestNanoseconds, HighestNanoseconds, 3);

    private static LongHistogram Merge(ReadOnlySpan<Stripe> stripes)
    {
        var all = NewHistogram();
        foreach (var stripe in stripes)
        {
            lock (stripe)
            {
                all.Add(stripe.Histogram);
            }
        }

        return all;
    }

    private static long Nanoseconds(long ticks) =>
        Math.Clamp((long)(ticks * (1e9 / Stopwatch.Frequency)), LowestNanoseconds, HighestNanoseconds);

    /// <summary>The ticks of a closed window. Timelines have all of them, so that a final outage is visible.</summary>
    private int WholeTicks =>
        To == long.MaxValue || To < From ? 0 : Math.Min(TickOf(To), MaxSeconds * TicksPerSecond);

    private int TickOf(long time) =>
        (int)Math.Min((time - From) / (Stopwatch.Frequency / TicksPerSecond), int.MaxValue);

    private Stripe FirstStripeOf(int zone) => _stripes[zone % _zones * _stripesPerZone];

    private bool IsInside(long time) => time >= From && time < To;

    private long Sum(Func<Stripe, long> part)
    {
        var sum = 0L;
        foreach (var stripe in _stripes)
        {
            lock (stripe)
            {
                sum += part(stripe);
            }
        }

        return sum;
    }

    /// <summary>Counts the current second locally, and adds it to the shared series when the second changes.</summary>
    private sealed class Stripe(SecondSeries seconds)
    {
        private readonly SecondCount _current = new();
        private int _second;

        public LongHistogram Histogram { get; } = NewHistogram();

        public List<int> Ticks { get; } = [];

        public long Operations { get; private set; }

        public long Errors { get; private set; }

        public long Unknown { get; private set; }

        public long Missed { get; private set; }

        public void Miss(int tick)
        {
            MoveTo(tick);
            Missed++;
            _current.Missed++;
        }

        /// <param name="startsInside">Whether the operation started in the window, so that its latency counts.</param>
        /// <param name="tick">The tick in which it ended, or -1 if it ended outside the window.</param>
        public void Record(LoadOutcome outcome, long nanoseconds, bool startsInside, int tick)
        {
            MoveTo(tick);
            switch (outcome)
            {
                case LoadOutcome.Done:
                    Done(nanoseconds, startsInside, tick);
                    break;
                case LoadOutcome.Failed:
                    Errors++;
                    _current.Errors += tick >= 0 ? 1 : 0;
                    break;
                default:
                    Unknown++;
                    _current.Unknown += tick >= 0 ? 1 : 0;
                    break;
            }
        }

        public void Flush()
        {
            if (!_current.IsEmpty)
            {
                seconds.Add(_second, _current);
                _current.Clear();
            }
        }

        private void MoveTo(int tick)
        {
            if (tick >= 0 && tick / TicksPerSecond != _second)
            {
                Flush();
                _second = tick / TicksPerSecond;
            }
        }

        private void Done(long nanoseconds, bool startsInside, int tick)
        {
            if (startsInside)
            {
                Histogram.RecordValue(nanoseconds);
            }

            if (tick < 0)
            {
                return;
            }

            Operations++;
            _current.Done(nanoseconds);
            while (Ticks.Count <= tick && Ticks.Count < MaxSeconds * TicksPerSecond)
            {
                Ticks.Add(0);
            }

            if (tick < Ticks.Count)
            {
                Ticks[tick]++;
            }
        }
    }
}
