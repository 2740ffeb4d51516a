using System.Collections.Immutable;
using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>Parses the settings whose values are replica IDs. The keys are relative to <c>paxi</c>.</summary>
internal static class IdSettings
{
    public const string IdKey = "id";
    public const string JoinWithKey = "join-with";

    /// <summary>The ID of the replica that a validated section belongs to; null if it names none.</summary>
    public static ReplicaId? ReadId(Config paxi) => Read(paxi, IdKey) is [var id] ? id : null;

    /// <summary>The new replicas that become voters together.</summary>
    public static ImmutableArray<ReplicaId> ReadJoinWith(Config paxi) => Read(paxi, JoinWithKey);

    /// <summary>Null unless the text is <c>none</c> or a comma-separated list of IDs.</summary>
    public static ImmutableArray<ReplicaId>? Parse(string text)
    {
        var ids = ImmutableArray<ReplicaId>.Empty;
        foreach (var part in text == "none" ? [] : text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!ReplicaId.TryParse(part, out var id))
            {
                return null;
            }

            ids = ids.Add(id);
        }

        return ids;
    }

    private static ImmutableArray<ReplicaId> Read(Config paxi, string key) =>
        paxi.IsEmpty || !paxi.HasPath(key) ? [] : Parse(SettingKind.TextOf(key, paxi.GetValue(key))!) ?? [];
}
