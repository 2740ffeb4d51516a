using System.Diagnostics;

namespace Paxi.Actors.Journal;

/// <summary>
/// The real clock, for the disk metrics and the timer of <see cref="JournalWriter"/>. Only the RocksDB store uses it,
/// and that store never runs in a simulation.
/// </summary>
#pragma warning disable RS0030
internal static class JournalClock
{
    internal static long Now => Stopwatch.GetTimestamp();

    internal static double SecondsSince(long start) => Stopwatch.GetElapsedTime(start).TotalSeconds;
}
#pragma warning restore RS0030
