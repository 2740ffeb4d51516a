using System.Globalization;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>The output of <c>status</c> if keys are in groups that each have their own leader.</summary>
internal static class GroupsScreen
{
    /// <summary>How many groups there are and which lack a leader; null where there are none.</summary>
    public static string? Headline(CliContext context, ClusterStatus status)
    {
        var leaders = Leaders(status, static protocol => protocol.Groups);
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
        var leaders = Leaders(status, static protocol => protocol.Groups);
        if (leaders.Count > 0)
        {
            json.WriteStartArray("groups");
            foreach (var leader in leaders)
            {
                json.WriteStringValue(leader?.ToString());
            }

            json.WriteEndArray();
        }
    }

    /// <summary>
    /// The leader of each group, by the highest ballot that any replica reports; null if none reports one.
    /// </summary>
    public static List<ReplicaId?> Leaders(
        ClusterStatus status, Func<ProtocolStatus, IEnumerable<GroupStatus>> groups) =>
    [
        .. status.Replicas.SelectMany(replica => groups(replica.Parsed.Protocol).Index())
            .GroupBy(static view => view.Index, static view => view.Item)
            .Select(static views => views.Where(static view => view is { Leader: not null, Ballot: not null })
                .OrderBy(static view => view.Ballot).LastOrDefault().Leader),
    ];
}
