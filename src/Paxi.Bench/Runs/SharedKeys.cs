using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Bench.Loads;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Runs;

/// <summary>The keys of a running cluster that all load generators with the same options use.</summary>
internal sealed record SharedKeys(string Prefix)
{
    /// <summary>Keeps a load away from the keys of applications.</summary>
    public const string DefaultPrefix = "paxi-bench-";

    /// <summary>The prefix of a checked run. It is constant, because generators do not know of each other.</summary>
    public const string CheckedPrefix = "bench-check-";

    /// <param name="prefix">The user's prefix; null for the default.</param>
    public static SharedKeys Of(string? prefix, LoadSpec load) =>
        new(prefix ?? (load.Check ? CheckedPrefix : DefaultPrefix));

    /// <summary>Makes a load differ from those of other generators in its operations and values.</summary>
    /// <param name="replica">The replica that all clients ask first; null if they are spread.</param>
    /// <param name="generator">A random number that is not negative.</param>
    public static LoadSpec ForGenerator(LoadSpec load, ReplicaId? replica, long generator)
    {
        // Generators that read one file have the same seed, so the replica's ID is mixed into its upper bits.
        var replicaBits = replica is { } id ? ((long)id.Zone << 47) | ((long)id.Node << 31) : 0;
        var seed = load.Seed is { } given ? given ^ replicaBits : generator;
        return load with
        {
            Seed = seed,
            Workload = load.Workload with
            {
                Generator = generator,
                CycleOffset = new SeededRandom((ulong)seed).Next(),
                IsHotKeyZero = replica is not null,
            },
        };
    }

    /// <summary>Whether another writer can have stored this value. Only generators use the checked prefix.</summary>
    public bool MayBeForeign(string value) => Prefix != CheckedPrefix || ClientWorkload.IsGenerated(value);

    /// <summary>Names the keys that the load overwrites.</summary>
    public string Describe(LoadSpec load, int zones)
    {
        var workload = load.Create(zones, Prefix);
        var (settings, last) = (workload.Settings, workload.Key(workload.Settings.K - 1));
        var keys = settings is { Distribution: "conflict", K: > 1 }
            ? $"the hot key {workload.Key(0)} and the keys {workload.Key(1)} to {last}"
            : $"the keys {workload.Key(0)} to {last}";
        if (settings.Inserts)
        {
            keys += $", and writing {workload.Key(settings.K)} and upward without a limit, even if those keys exist";
        }

        return Prefix.Length == 0 ? keys : $"{keys}; --key-prefix sets or removes the prefix {Prefix}";
    }
}
