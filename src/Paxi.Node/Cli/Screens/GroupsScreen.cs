using System.Globalization;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>The output of <c>status</c> if keys are in groups that each have their own leader.</summary>
internal static class GroupsScreen
{
    /// <summary>How many groups there are and which lack a leader; null where there are none.</summary>
    public static string? Headline(CliContext context, ClusterStatus status)
    {
        var leaders = Leaders(status);
        if (leaders.Count == 0)
        {
            return null;
        }

        var missing = string.Join(' ', Enumerable.Range(0, leaders.Count).Where(group => leaders[group] is null));
        return string.Create(CultureInfo.InvariantCulture, $"{leaders.Count} group{(leaders.Count == 1 ? "" : "s")}, ")
            + (missing.Length == 0 ? "each with a leader" : Styled.Text(context, $"no leader for {missing}", "yellow"));
    }

    public static void WriteJson(Utf8JsonWriter json, ClusterStatus status)
    {
        var leaders = Leaders(status);
        if (leaders.Count > 0)
        {
            json.WriteStartArray("groups");
            foreach (var leader in leaders)
            {
                json.WriteStringValue(leader);
            }

            json.WriteEndArray();
        }
    }

    /// <summary>
    /// The leader of each group, by the highest ballot that any replica reports; null if none reports one.
    /// </summary>
    public static IReadOnlyList<string?> Leaders(ClusterStatus status, string role = ReplicaLine.GroupsRole)
    {
        var best = new SortedDictionary<int, (string? Leader, Ballot Ballot)>();
        foreach (var replica in status.Replicas)
        {
            var values = replica.Status?.Roles.GetValueOrDefault(role);
            var (leaders, ballots) = (values?.GetValueOrDefault("leaders")?.Split(' ')
                ?? [], values?.GetValueOrDefault("ballots")?.Split(' ') ?? []);
            for (var group = 0; group < Math.Min(leaders.Length, ballots.Length); group++)
            {
                best.TryAdd(group, default);
                if (leaders[group] != "none" && Ballot.TryParse(ballots[group], out var ballot)
                    && ballot >= best[group].Ballot)
                {
                    best[group] = (leaders[group], ballot);
                }
            }
        }

        return [.. best.Values.Select(static one => one.Leader)];
    }
}
