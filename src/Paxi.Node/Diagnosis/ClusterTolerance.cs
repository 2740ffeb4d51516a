using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;

namespace Paxi.Node.Diagnosis;

/// <summary>The further failures that a cluster survives, for <c>status</c> and the live page.</summary>
/// <param name="settings">The section <c>paxi</c> of the voters.</param>
internal sealed class ClusterTolerance(ClusterStatus status, QuorumCheck quorum, Config settings)
{
    /// <summary>With two zones, the writes of fz = 1 need both.</summary>
    private const int ZonesForFz1 = 3;

    /// <summary>One for each placement rule; empty unless some rule has a quorum.</summary>
    public FaultTolerance[] Rules => field ??= quorum.FindTolerance();

    /// <summary>The rules that have a quorum.</summary>
    public FaultTolerance[] Served => Array.FindAll(Rules, rule => !quorum.Prefixes.Contains(rule.Prefix));

    /// <summary>Whether one group of connected voters is a quorum for every rule.</summary>
    public bool HasQuorum => quorum.HasQuorum == true;

    public IrreplaceableZones? Irreplaceable => KnownProtocols.Named(status.Algorithm) is { } protocol
        ? IrreplaceableZones.Find(protocol, Voters, Rules)
        : null;

    private IReadOnlyList<ReplicaId> Voters => status.NewestEpoch?.Epoch.Voters ?? [];

    public IEnumerable<string> Lines()
    {
        var isComplete = quorum is { HasQuorum: true, Missing: [], CutLinks: [] };
        var title = isComplete ? "Fault tolerance" : "Remaining fault tolerance";
        foreach (var alike in Served.GroupBy(static rule => rule.Description))
        {
            var advice = alike.Contains(Rules[^1]) && CanRaiseZoneFaults()
                ? " To survive a zone's failure, put grid.fz = 1 in a file, and run `paxi placement apply FILE`."
                : "";
            yield return $"{title}{QuorumCheck.Scope(alike, Rules)}: {alike.Key}.{advice}";
        }

        if (Irreplaceable is { } irreplaceable)
        {
            yield return $"However, {irreplaceable.Warning}.";
        }
    }

    private bool CanRaiseZoneFaults()
    {
        var zoneFaults =
            status.NewestEpoch?.Status?.Placement?.Fz ?? PlacementSettings.ZoneFaultsWithoutPlacement(settings);
        return KnownProtocols.Named(status.Algorithm) is { Promises.PlacementRules: true }
            && !settings.GetBoolean("grid.rows") && zoneFaults == 0
            && Voters.DistinctBy(static voter => voter.Zone).Count() >= ZonesForFz1;
    }
}
