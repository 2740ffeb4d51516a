using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Bench.Loads;
using Paxi.Bench.Processes;
using Paxi.Bench.Workloads;
using Paxi.Node.Common;

namespace Paxi.Bench.Runs;

/// <summary>How the clients reach the replicas.</summary>
internal sealed record AccessSpec
{
    /// <summary>REST instead of the actor client.</summary>
    public bool IsHttp { get; init; }

    /// <summary>Client actors that the clients share; per zone if they are spread. Null for the default.</summary>
    public int? Actors { get; init; }

    /// <summary>Whether each client belongs to a zone and asks its replicas.</summary>
    public bool IsSpread { get; init; } = true;

    /// <summary>The replica that every client asks first, if they are not spread; null for the default.</summary>
    public ReplicaId? First { get; init; }

    /// <summary>HOCON for replicas and clients; null for none.</summary>
    public string? Settings { get; init; }

    public string Describe(int zones) => (IsHttp ? "REST" : "actor client")
        + (IsSpread && zones > 1 ? " in each zone" : "") + (First is { } first ? $" at {first}" : "");

    /// <param name="zones">The number of zones that have clients.</param>
    /// <exception cref="UsageException">The options conflict with each other or with the protocol.</exception>
    public void Check(LoadSpec load, int zones, string algorithm)
    {
        var workload = load.Fields(zones);
        if (load.Check && workload.ValueBytes < Workload.UniqueValueBytes)
        {
            throw new UsageException(
                $"--check needs unique values, so --value-bytes must be at least {Workload.UniqueValueBytes}; "
                + $"it is {workload.ValueBytes}");
        }

        if (!workload.HasTransactions)
        {
            return;
        }

        if (IsHttp)
        {
            throw new UsageException("--transactions and --scan-keys need --transport actor; REST has no transactions");
        }

        if (KnownProtocols.Named(algorithm) is { Promises.Transactions: false })
        {
            var others = KnownProtocols.All.Where(static protocol => protocol.Promises.Transactions)
                .Select(static protocol => protocol.Name);
            throw new UsageException($"{algorithm} has no transactions, which --transactions and --scan-keys need; "
                + $"these protocols have them: {string.Join(", ", others)}");
        }
    }
}

/// <summary>A cluster of processes on this machine and the load on it.</summary>
internal sealed record LocalSpec
{
    public string Algorithm { get; init; } = "paxos";

    public int Zones { get; init; } = 1;

    /// <summary>Replicas in each zone.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>Whether the journals are on disk.</summary>
    public bool IsDurable { get; init; }

    /// <summary>The parent of the data directory; null for the system's temporary directory.</summary>
    public string? Data { get; init; }

    public PaxiBuild Build { get; init; } = PaxiBuild.Included;

    public AccessSpec Access { get; init; } = new();

    public LoadSpec Load { get; init; } = new();

    /// <summary>The number of zones that have clients.</summary>
    public int ClientZones => Access.IsSpread ? Zones : 1;

    /// <summary>Describes the journal and the client transport, for titles.</summary>
    public string Surroundings => $"journal {(IsDurable ? "disk" : "memory")}, {Access.Describe(Zones)}";

    public string Title =>
        $"{Algorithm}: {(Zones * Nodes == 1 ? "1 replica as a process" : $"{Zones * Nodes} replicas as processes")}"
        + $"{(Zones > 1 ? $" in {Zones} zones" : "")}, {Surroundings}, {Load.Describe()}, "
        + $"keys {Load.Fields(ClientZones).Describe()}";

    /// <summary>Validates the specification without starting a process, and returns it.</summary>
    /// <exception cref="UsageException">The options conflict.</exception>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public LocalSpec Checked()
    {
        Access.Check(Load, ClientZones, Algorithm);
        using var directory = new TemporaryDirectory(Data);
        _ = Write(directory, null);
        return this;
    }

    /// <summary>Writes the replicas' configuration, and reads it back.</summary>
    /// <param name="directory">The directory for the file and the journals.</param>
    /// <param name="more">Additional HOCON, which the user's <c>--set</c> overrides; may be null.</param>
    public (string Path, PaxiSettings Settings) Write(TemporaryDirectory directory, string? more)
    {
        var path = ClusterFile.Write(directory.Path, Zones, Nodes, servesRest: true, $"{more}\n{Access.Settings}");
        return (path, ClusterFile.Load(path, new SettingsOverrides
        {
            Algorithm = Algorithm,
            Journal = IsDurable ? "disk" : "memory",
            Data = Path.Combine(directory.Path, "data"),
        }));
    }
}
