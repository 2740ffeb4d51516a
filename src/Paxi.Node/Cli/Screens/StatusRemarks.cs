using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>The part of <c>status</c> about the fault tolerance, settings and releases of the cluster.</summary>
internal sealed class StatusRemarks(ClusterStatus status, VoterSettings settings)
{
    /// <summary>With two zones, the writes of fz = 1 need both.</summary>
    private const int ZonesForFz1 = 3;

    /// <summary>It uses the voters' settings, because a client's file may lack the quorums.</summary>
    private readonly QuorumCheck? _quorum =
        settings.Newest is { } running ? QuorumCheck.Of(status, running.Section) : null;

    private IReadOnlyList<ReplicaId> Voters => status.NewestEpoch?.Epoch.Voters ?? [];

    private FaultTolerance[] Tolerance => field ??= _quorum?.FindTolerance() ?? [];

    private IrreplaceableZones? Irreplaceable => KnownProtocols.Named(status.Algorithm) is { } protocol
        ? IrreplaceableZones.Find(protocol, Voters, Tolerance)
        : null;

    public void Print(CliContext context)
    {
        foreach (var line in ToleranceLines().Concat(ReleaseLines()).Concat(SettingsLines()).Concat(ClaimLines()))
        {
            context.Out.WriteLine($"\n{Styled.Wrap(context, line)}");
        }
    }

    public void WriteJson(Utf8JsonWriter json)
    {
        if (Tolerance is [_, ..] rules)
        {
            json.WritePropertyName("fault_tolerance");
            JsonSerializer.Serialize(json, rules.Select(
                static rule => new { prefix = rule.Prefix, zones = rule.Zones.Count, voters = rule.Voters.Count }));
        }

        if (Irreplaceable is { } irreplaceable)
        {
            json.WritePropertyName("irreplaceable_zones");
            JsonSerializer.Serialize(json, irreplaceable.Zones);
        }

        if (settings.IdClaims is [_, ..] claims)
        {
            json.WritePropertyName("id_claims");
            JsonSerializer.Serialize(
                json, claims.Select(static claim => new { id = claim.Id.ToString(), address = claim.Node.ToString() }));
        }

        if (settings.FindDifferences() is [_, ..] differences)
        {
            json.WritePropertyName("different_settings");
            JsonSerializer.Serialize(json, differences.Select(static setting => setting.Key));
        }
    }

    private IEnumerable<string> ToleranceLines()
    {
        if (Tolerance is not [_, ..] rules)
        {
            yield break;
        }

        var title = _quorum is { Missing: [], CutLinks: [] } ? "Fault tolerance" : "Remaining fault tolerance";
        foreach (var alike in rules.GroupBy(static rule => rule.Description))
        {
            var advice = alike.Contains(rules[^1]) && CanRaiseZoneFaults()
                ? " To survive a zone's failure, put grid.fz = 1 in a file, and run `paxi placement apply FILE`."
                : "";
            yield return $"{title}{QuorumCheck.Scope(alike, rules)}: {alike.Key}.{advice}";
        }

        if (Irreplaceable is { } irreplaceable)
        {
            yield return $"However, {irreplaceable.Warning}.";
        }
    }

    private IEnumerable<string> ReleaseLines()
    {
        var releases = status.Replicas.Where(static line => line.Release is not null)
            .GroupBy(static line => line.Release, static line => line.Id).ToArray();
        var each = string.Join("; ", releases.Select(static same => $"{same.Key} at {string.Join(", ", same)}"));
        if (releases is [var only])
        {
            yield return $"Release: {(only.Count() == status.Replicas.Length ? only.Key : each)}.";
        }
        else if (releases.Length > 1)
        {
            yield return $"Releases differ: {each}.";
            if (releases.Any(static same => same.Key == Releases.Unreported))
            {
                yield return "A replica of an unknown release is older than da70e9b6, so replicas of this release "
                    + "ignore it, as in a network partition. See upgrading.md.";
            }
        }
    }

    private IEnumerable<string> ClaimLines() => settings.IdClaims.Select(static claim =>
        $"Duplicate ID: a node at {ValueText.Escape(claim.Node.ToString())} has recently tried to start as "
        + $"{claim.Id}, which is running. Stop that node and disable its service, or give it another ID.");

    private bool CanRaiseZoneFaults()
    {
        var section = settings.Newest!.Section;
        var zoneFaults =
            status.NewestEpoch?.Status?.Placement?.Fz ?? PlacementSettings.ZoneFaultsWithoutPlacement(section);
        return KnownProtocols.Named(status.Algorithm) is { Promises.PlacementRules: true }
            && !section.GetBoolean("grid.rows") && zoneFaults == 0
            && Voters.DistinctBy(static voter => voter.Zone).Count() >= ZonesForFz1;
    }

    private IEnumerable<string> SettingsLines()
    {
        if (settings.FindDifferences() is [_, ..] differences)
        {
            yield return $"Settings differ: {string.Join("; ", differences.Select(static one => one.Description))}.";
        }
    }
}
