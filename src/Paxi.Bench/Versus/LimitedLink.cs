using System.Diagnostics;
using Paxi.Bench.Loads;
using Paxi.TestKit.Ports;

namespace Paxi.Bench.Versus;

/// <summary>
/// The network of some clients, as proxies on loopback. All connections and both directions share one rate. The link
/// delays bytes and loses none, so an outage does not include TCP's backoff. Thread-safe.
/// </summary>
internal sealed class LimitedLink : IDisposable
{
    /// <summary>The unused time that the link can make up for, so that late threads do not lower its rate.</summary>
    private const double BurstSeconds = 0.02;

    private readonly Lock _gate = new();
    private readonly DelayProxy[] _proxies;
    private readonly double _bytesPerSecond;
    private long _busyUntil;
    private long _bytes;

    /// <param name="targets">The ports of the servers.</param>
    public LimitedLink(int[] targets, double megabits)
    {
        _bytesPerSecond = megabits * 1e6 / 8;
        Ports = [.. FreePorts.Take(targets.Length)];
        _proxies = [.. Ports.Zip(targets, (port, to) => new DelayProxy(port, to, static _ => TimeSpan.Zero, Carry))];
    }

    /// <summary>The port that leads to each server.</summary>
    public IReadOnlyList<int> Ports { get; }

    /// <summary>The bytes of both directions so far, without the headers of TCP and IP.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Carries nothing for that long from now on.</summary>
    public void Interrupt(double seconds) => Occupy(seconds, Stopwatch.GetTimestamp());

    public void Dispose() => Array.ForEach(_proxies, static proxy => proxy.Dispose());

    private static long Ticks(double seconds) => (long)(seconds * Stopwatch.Frequency);

    private void Carry(int bytes)
    {
        var due = Occupy(bytes / _bytesPerSecond, Stopwatch.GetTimestamp() - Ticks(BurstSeconds));
        PreciseWait.Until(due, CancellationToken.None);
        Interlocked.Add(ref _bytes, bytes);
    }

    private long Occupy(double seconds, long earliest)
    {
        lock (_gate)
        {
            return _busyUntil = Math.Max(_busyUntil, earliest) + Ticks(seconds);
        }
    }
}
