using System.Text.Json;
using Paxi.Actors.Administration;
using Paxi.Actors.Links;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>The part of <c>status</c> about the fault tolerance, settings and releases of the cluster.</summary>
internal sealed class StatusRemarks(ClusterStatus status, VoterSettings settings)
{
    /// <summary>It uses the voters' settings, because a client's file may lack the quorums.</summary>
    private readonly ClusterTolerance? _tolerance = settings.Newest is { } running
        ? new(status, QuorumCheck.Of(status, running.Section), running.Section)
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
        if (_tolerance is { Served: [_, ..] rules })
        {
            // A script may conclude from the first field that every key has a quorum.
            json.WritePropertyName(_tolerance.HasQuorum ? "fault_tolerance" : "partial_fault_tolerance");
            JsonSerializer.Serialize(json, rules.Select(
                static rule => new { prefix = rule.Prefix, zones = rule.Zones.Count, voters = rule.Voters.Count }));
        }

        if (_tolerance?.Irreplaceable is { } irreplaceable)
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

        if (FindDifferences() is [_, ..] differences)
        {
            json.WritePropertyName("different_settings");
            JsonSerializer.Serialize(json, differences.Select(static setting => setting.Key));
        }
    }

    private SettingValues[] FindDifferences() =>
        settings.FindDifferences([.. status.VotersOfOtherReleases.Select(static voter => voter.Id)]);

    private IEnumerable<string> ToleranceLines() => _tolerance?.Lines() ?? [];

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
                yield return $"A replica of an unknown release is older than {PeerRelease.OldestName}, so replicas of "
                    + "this release ignore it, as in a network partition. See upgrading.md.";
            }
        }
    }

    private IEnumerable<string> ClaimLines() => settings.IdClaims.Select(static claim =>
        $"Duplicate ID: a node at {ValueText.Escape(claim.Node.ToString())} has recently tried to start as "
        + $"{claim.Id}, which is running. Stop that node and disable its service, or give it another ID.");

    private IEnumerable<string> SettingsLines()
    {
        if (FindDifferences() is [_, ..] differences)
        {
            yield return $"Settings differ: {string.Join("; ", differences.Select(static one => one.Description))}.";
        }
    }
}
