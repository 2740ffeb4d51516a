using System.Text.Json;
using Paxi.Actors;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary>The home zones that the voters report. Each voter reads them from its own settings.</summary>
internal sealed class ClusterHomes
{
    private readonly PlacedVoters _placed;

    /// <summary>One row for each prefix, or several if the voters disagree about it.</summary>
    private readonly Home[] _homes;

    public ClusterHomes(PlacedVoters placed, IReadOnlyDictionary<ReplicaId, PlacementStatus> reports)
    {
        _placed = placed;
        ReplicaId[] voters = [.. placed.Read().Voters.Where(reports.ContainsKey)];
        _homes =
        [
            .. from prefix in voters.SelectMany(voter => reports[voter].Homes.Keys).Distinct()
                   .Order(StringComparer.Ordinal)
               from agreeing in voters.GroupBy(voter => ZoneOf(reports[voter], prefix))
               select new Home(prefix, agreeing.Key, [.. agreeing.Select(static voter => voter.ToString())]),
        ];
    }

    public void Print(CliContext context)
    {
        if (_homes.Length == 0)
        {
            return;
        }

        var table = new TextTable("prefix", "home zone", "according to");
        foreach (var home in _homes)
        {
            table.Add(
                home.Prefix.Length == 0 ? "(default)" : ValueText.Escape(home.Prefix),
                home.Zone is { } zone ? Answers.Number(zone) : "none", string.Join(", ", home.Replicas));
        }

        context.Out.WriteLine();
        table.Print(context);
    }

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WritePropertyName("homes");
        JsonSerializer.Serialize(json, _homes, PlacementDocument.Json);
    }

    public IEnumerable<string> Warnings()
    {
        foreach (var (prefix, _) in _homes.CountBy(static home => home.Prefix).Where(static rows => rows.Value > 1))
        {
            yield return $"the replicas disagree about the home of \"{ValueText.Escape(prefix)}\", which can slow its "
                + "requests; give all of them the same steal.homes, and restart them one at a time, beginning in the "
                + "new home zone";
        }

        foreach (var prefix in _homes.Select(static home => home.Prefix).Distinct()
            .Where(static prefix => prefix.EndsWith('*')))
        {
            yield return $"the * in \"{ValueText.Escape(prefix)}\" is not a wildcard; remove it from steal.homes, "
                + "unless the keys contain it";
        }

        var (voters, placement) = _placed.Read();
        foreach (var home in _homes)
        {
            var allowed = placement.RuleOf(home.Prefix).Zones;
            if (home.Zone is { } zone
                && !(allowed.IsEmpty ? voters.Any(voter => voter.Zone == zone) : allowed.Contains(zone)))
            {
                yield return $"the home of \"{ValueText.Escape(home.Prefix)}\" has no effect, because zone {zone} has "
                    + "no voters for these keys; choose another zone in steal.homes";
            }
        }
    }

    /// <summary>Whether every voter that has answered uses exactly these homes.</summary>
    public bool Match(IReadOnlyDictionary<string, ushort> zones) => _homes.Length == zones.Count
        && _homes.All(home => zones.TryGetValue(home.Prefix, out var zone) && zone == home.Zone);

    private static ushort? ZoneOf(PlacementStatus report, string prefix) =>
        report.Homes.TryGetValue(prefix, out var zone) ? zone : null;

    /// <param name="Zone">Null if these replicas do not list the prefix.</param>
    private sealed record Home(string Prefix, ushort? Zone, string[] Replicas);
}
