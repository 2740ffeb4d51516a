using BenchmarkDotNet.Attributes;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;

namespace Paxi.Bench.Micro;

/// <summary>
/// Measures the checker on a history that is linearizable by construction: each operation takes effect at a seeded
/// random time between its start and end. Overlapping clients force the checker to search.
/// </summary>
[MemoryDiagnoser]
public class CheckerBenchmark
{
    private const int Operations = 20_000;
    private const int Keys = 50;
    private const int Seed = 11;

    private History _history = null!;

    /// <summary>The number of concurrent operations.</summary>
    [Params(4, 16)]
    public int Clients { get; set; }

    [GlobalSetup]
    public void Make() => _history = MakeHistory(Clients, Operations, Keys, Seed);

    [Benchmark]
    public Verdict Check()
    {
        var report = LinearizabilityChecker.Check(_history, new CheckLimits { Parallelism = 1 });
        return report.Verdict == Verdict.Yes ? report.Verdict : throw new InvalidOperationException(
            $"the history is linearizable, but the checker reports {report.Verdict}: {report.Reason}");
    }

    /// <summary>Generates a history of half reads and half writes, on random keys.</summary>
    public static History MakeHistory(int clients, int operations, int keys, int seed)
    {
        const long MaxDuration = 1_000;
        var random = new Random(seed);
        var free = new long[clients];
        var sampled = new List<(long Effect, Operation Operation)>(operations);
        for (var number = 0; number < operations; number++)
        {
            var client = number % clients;
            var start = free[client] + random.NextInt64(1, MaxDuration / 10);
            var length = random.NextInt64(2, MaxDuration);
            free[client] = start + length;
            var isRead = random.Next(2) == 0;
            sampled.Add((start + random.NextInt64(1, length), new Operation
            {
                Client = client + 1,
                Kind = isRead ? OperationKind.Get : OperationKind.Set,
                Key = $"k{random.Next(keys)}",
                Value = isRead ? null : $"v{number}",
                Ok = true,
                Start = start,
                End = start + length,
            }));
        }

        var state = new Dictionary<string, string?>(StringComparer.Ordinal);
        var history = new List<Operation>(operations);
        foreach (var (_, operation) in sampled.OrderBy(static item => item.Effect))
        {
            if (operation.Kind == OperationKind.Set)
            {
                state[operation.Key] = operation.Value;
                history.Add(operation);
            }
            else
            {
                history.Add(operation with { Result = state.GetValueOrDefault(operation.Key) });
            }
        }

        return new History(history);
    }
}
