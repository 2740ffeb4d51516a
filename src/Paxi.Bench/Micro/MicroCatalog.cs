namespace Paxi.Bench.Micro;

/// <summary>The microbenchmarks, by the names that <c>paxi-bench micro</c> accepts.</summary>
internal static class MicroCatalog
{
    public static IReadOnlyList<(string Name, Type Type, string What)> All { get; } =
    [
        ("serializer", typeof(SerializerBenchmark),
            "serializing an envelope with ten commands, in binary form and through Hyperion"),
        ("quorum", typeof(QuorumBenchmark), "checking whether votes form a quorum: majority, flexible grid, joint"),
        ("journal", typeof(JournalBenchmark), "a commit of one and of a hundred records, in memory and synced to disk"),
        ("checker", typeof(CheckerBenchmark), "the linearizability check of a history of concurrent operations"),
        ("simulator", typeof(SimulatorBenchmark), "a whole simulated run, with and without faults"),
    ];

    /// <summary>Returns each named benchmark once, in catalog order, or all if no name is given.</summary>
    /// <exception cref="ArgumentException">A name is unknown. The message lists the valid ones.</exception>
    public static Type[] Find(IReadOnlyCollection<string> names)
    {
        var unknown = names.FirstOrDefault(static name => All.All(entry => entry.Name != name));
        return unknown is null
            ? [.. All.Where(entry => names.Count == 0 || names.Contains(entry.Name)).Select(static entry => entry.Type)]
            : throw new ArgumentException($"there is no benchmark '{unknown}'; "
                + $"the benchmarks are {string.Join(", ", All.Select(static entry => entry.Name))}");
    }
}
