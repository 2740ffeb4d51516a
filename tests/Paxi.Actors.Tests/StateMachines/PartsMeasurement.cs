using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Actors.Tests.StateMachines;

/// <summary>
/// How long single calls take while a large state is filled, written in parts and read again; prints, asserts on no clock, and runs only when the environment variable PAXI_MEASURE is set.
/// </summary>
public sealed class PartsMeasurement(ITestOutputHelper output)
{
    private const int PartBytes = 256 << 10;

    private readonly SortedDictionary<string, List<double>> _times = new(StringComparer.Ordinal);
    private readonly ArrayBufferWriter<byte> _result = new(2 << 20);
    private readonly WireWriter _command = new(2 << 20);
    private readonly Random _random = new(1);

    /// <param name="keys">How many.</param>
    /// <param name="valueBytes">The length of each value.</param>
    /// <param name="writes">After each part, half of them to keys that are there, the others to new ones and as deletes.</param>
    [MeasurementTheory]
    [InlineData(5_000_000, 200, 400)]
    [InlineData(1_000, 1 << 20, 4)]
    public void Longest_calls_of_the_store(int keys, int valueBytes, int writes)
    {
        var value = new byte[valueBytes];
        _random.NextBytes(value);
        var store = new KeyValueStore();
        foreach (var key in Shuffled(keys))
        {
            Execute("1 fill", store, new Set(Key(key), value));
        }

        var before = GC.GetTotalMemory(forceFullCollection: false);
        var parts = Timed("2 BeginSnapshot", store.BeginSnapshot);
        var all = new List<byte[]>();
        for (var (more, added) = (true, keys); more;)
        {
            var part = new WireWriter(PartBytes * 2);
            more = Timed("3 Write", () => parts.Write(part, PartBytes));
            all.Add(part.ToArray());
            for (var write = 0; write < writes; write++)
            {
                var key = Key(_random.Next(keys));
                Execute("4 Execute meanwhile", store, (write % 4) switch { 0 => new Set(Key(added++), value), 1 => new Delete(key), _ => new Set(key, value) });
            }
        }

        Print($"{keys} keys of {valueBytes} bytes: {all.Sum(part => (long)part.Length)} bytes in {all.Count} parts; memory {before >> 20} MiB at the beginning, {GC.GetTotalMemory(false) >> 20} MiB at the end with the parts");
        Timed("5 Dispose", parts.Dispose);
        var target = Timed("6 BeginRestore", store.BeginRestore);
        foreach (var part in all)
        {
            Timed("7 Add", () => target.Add(part));
        }

        Timed("8 Complete", target.Complete);
        Timed("9 Dispose", target.Dispose);
        Assert.Equal(keys, store.Count);
        Show();
    }

    [MeasurementFact]
    public void Longest_calls_with_the_sessions_at_their_limits()
    {
        var limits = new SessionLimits();
        var state = new ReplicatedState(new KeyValueStore(), limits);
        var value = new byte[(int)(limits.MaxResultBytes / limits.MaxSessions)];
        var next = 1L;
        void Use(string name, ulong session)
        {
            var batch = Batches.Block(session, 1, (1, null), (++next, new Set("key", value)));
            Timed(name, () => state.Execute(batch, wantsResults: true));
        }

        state.Run(Batches.Block(ulong.MaxValue - 1, 1, (1, null), (2, new Set("key", value))));
        for (var session = 1; session <= limits.MaxSessions; session++)
        {
            next = 1;
            Use("1 fill", (ulong)session);
        }

        var parts = Timed("2 BeginSnapshot", state.BeginSnapshot);
        var all = new List<byte[]>();
        for (var more = true; more;)
        {
            var part = new WireWriter(PartBytes * 2);
            more = Timed("3 Write", () => parts.Write(part, PartBytes));
            all.Add(part.ToArray());
            for (var use = 0; use < 40; use++)
            {
                Use("4 Execute meanwhile", (ulong)_random.Next(1, limits.MaxSessions));
            }
        }

        Timed("5 Dispose", parts.Dispose);
        var target = Timed("6 BeginRestore", state.BeginRestore);
        foreach (var part in all)
        {
            Timed("7 Add", () => target.Add(part));
        }

        Timed("8 Complete", target.Complete);
        Timed("9 Dispose", target.Dispose);
        Print($"{limits.MaxSessions} sessions, {all.Sum(part => (long)part.Length)} bytes in {all.Count} parts");
        Show();
    }

    private static string Key(int number) => string.Create(CultureInfo.InvariantCulture, $"key {number:0000000}");

    private int[] Shuffled(int count)
    {
        var all = Enumerable.Range(0, count).ToArray();
        _random.Shuffle(all);
        return all;
    }

    private void Execute(string name, KeyValueStore store, Command command)
    {
        _command.Clear();
        KeyValueCodec.Write(command, _command);
        _result.ResetWrittenCount();
        Timed(name, () => store.Execute(_command.WrittenSpan, _result));
    }

    private void Timed(string name, Action call) => Timed(name, () =>
    {
        call();
        return true;
    });

    private T Timed<T>(string name, Func<T> call)
    {
        var start = Stopwatch.GetTimestamp();
        var result = call();
        var time = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        if (!_times.TryGetValue(name, out var times))
        {
            _times.Add(name, times = []);
        }

        times.Add(time);
        return result;
    }

    private void Show()
    {
        foreach (var (name, times) in _times)
        {
            var total = times.Sum();
            times.Sort();
            Print($"  {name}: {times.Count} calls, mean {total / times.Count:0.0000} ms, longest {string.Join(", ", times.TakeLast(4).Reverse().Select(time => time.ToString("0.00", CultureInfo.InvariantCulture)))} ms");
        }

        Print($"  collections {GC.CollectionCount(0)}, {GC.CollectionCount(1)}, {GC.CollectionCount(2)}; paused for {GC.GetTotalPauseDuration().TotalMilliseconds:0} ms in all");
    }

    private void Print(FormattableString text) => output.WriteLine(text.ToString(CultureInfo.InvariantCulture));
}
