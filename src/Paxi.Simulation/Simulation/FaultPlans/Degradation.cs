using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors;

namespace Paxi.TestKit.Simulation;

/// <summary>What happens to the replicas that a <see cref="Degradation"/> affects.</summary>
internal enum DegradationKind : byte
{
    /// <summary>Some of their links are cut in both directions.</summary>
    Links,

    /// <summary>Each direction of each of their links is cut or not, independently.</summary>
    OneWayLinks,

    Down,

    SlowDisks,
}

/// <summary>
/// A fault that lasts while clients keep working. It affects no more replicas than the quorums tolerate, and the links
/// among the others stay intact.
/// </summary>
/// <param name="Kind">What happens to the affected replicas.</param>
/// <param name="Candidates">The replicas that may be affected, in order.</param>
internal sealed record Degradation(DegradationKind Kind, ImmutableArray<ReplicaId> Candidates)
{
    /// <summary>Whether the leader takes the place of the first candidate.</summary>
    public bool MeetsLeader { get; init; }

    /// <summary>The probability that a link of an affected replica is cut.</summary>
    public double CutShare { get; init; }

    /// <summary>The longest sync of a slow disk, in election timeouts. The shortest takes two thirds of it.</summary>
    public double Sync { get; init; }

    /// <summary>Whether the disks of the other replicas are slow as well.</summary>
    public bool SlowsAllDisks { get; init; }

    public override string ToString()
    {
        var slow = string.Create(CultureInfo.InvariantCulture, $"syncs of up to {Sync:0.##} election timeouts");
        var what = Kind switch
        {
            DegradationKind.Down => "are down",
            DegradationKind.SlowDisks => $"have {slow}",
            _ => $"lose {(int)(100 * CutShare)} % of their {(Kind == DegradationKind.Links ? "" : "one-way ")}links",
        };
        return Kind == DegradationKind.SlowDisks && SlowsAllDisks ? $"all replicas {what}"
            : $"of {{{string.Join(' ', Candidates)}}}{(MeetsLeader ? ", with a leader as the first," : "")} as many as "
                + $"the quorums tolerate {what}{(SlowsAllDisks ? $", and all others have {slow}" : "")}";
    }
}
