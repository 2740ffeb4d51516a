using System.Collections.Immutable;
using Paxi.Bench.Workloads;
using Paxi.Node.Common;

namespace Paxi.Bench.Loads;

/// <summary>A load as the user specified it: its duration, clients and workload.</summary>
internal sealed record LoadSpec
{
    public const long DefaultSeed = 1;

    /// <summary>The default limit on the operations in flight in an open loop.</summary>
    private const int OpenLoopClients = 1024;

    /// <summary>Null selects the default.</summary>
    public int? Clients { get; init; }

    /// <summary>The default for <see cref="Clients"/> in a closed loop.</summary>
    public int DefaultClients { get; init; } = 64;

    /// <summary>The longest measurement. With 0, only <see cref="Operations"/> ends it.</summary>
    public double Seconds { get; init; } = 10;

    public double WarmUp { get; init; } = 3;

    public long Operations { get; init; }

    /// <summary>Arrivals per second of an open loop; 0 for a closed one.</summary>
    public double Rate { get; init; }

    /// <summary>Null selects the default.</summary>
    public long? Seed { get; init; }

    /// <summary>Whether the history is recorded and checked for linearizability.</summary>
    public bool Check { get; init; }

    /// <summary>See <see cref="WorkloadSettings.WithLocality"/>; null if not specified.</summary>
    public double? Locality { get; init; }

    public WorkloadSettings Workload { get; init; } = new();

    /// <summary>The options of the load that the command line has. A file or a preset adds none.</summary>
    public ImmutableHashSet<string> Given { get; init; } = [];

    /// <summary>What the user should know about the workload file, such as its ignored fields.</summary>
    public string? FileWarning { get; init; }

    public TimeSpan Length => TimeSpan.FromSeconds(WarmUp + Seconds);

    public int ClientCount => Clients ?? (Rate > 0 ? OpenLoopClients : DefaultClients);

    /// <param name="zones">The number of zones that have clients.</param>
    public LoadPlan Plan(int zones = 1) =>
        new(ClientCount, TimeSpan.FromSeconds(WarmUp), TimeSpan.FromSeconds(Seconds), Operations, Rate, zones);

    /// <summary>Returns the validated workload settings, with the locality applied.</summary>
    /// <exception cref="UsageException">A field is out of range, or conflicts with another.</exception>
    public WorkloadSettings Fields(int zones)
    {
        if (zones == 1 && (Locality is not null || Workload.PerZone))
        {
            throw new UsageException(
                "--locality and --per-zone need clients in at least two zones, but --zones is 1 or --spread is none");
        }

        if (Locality is not null && Workload.Distribution is not ("uniform" or "normal"))
        {
            throw new UsageException("--locality uses a normal distribution in each zone, "
                + $"but Distribution is {Workload.Distribution}; use only one of them");
        }

        var fields = Locality is { } locality ? Workload.WithLocality(locality, zones) : Workload;
        return fields.Fault() is { } fault ? throw new UsageException(fault) : fields;
    }

    /// <param name="zones">The number of zones that have clients.</param>
    public Workload Create(int zones = 1, string keyPrefix = "") =>
        new(Fields(zones) with { KeyPrefix = keyPrefix }, (ulong)(Seed ?? DefaultSeed), zones);

    /// <summary>Describes the load for a report's title.</summary>
    public string Describe() => Rate > 0 ? $"{Rate:N0} operations/s" : ValueText.Counted(ClientCount, "client");
}
