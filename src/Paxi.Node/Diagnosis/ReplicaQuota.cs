using System.Globalization;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Gateway;

namespace Paxi.Node.Diagnosis;

/// <summary>What a replica reports about its quota. Sizes are in bytes.</summary>
/// <param name="Default">The quota that its memory or its configuration gives.</param>
/// <param name="Set">The quota that an operator has set; 0 for none.</param>
/// <param name="Version">The sequence number of the last quota change that it has stored.</param>
internal sealed record ReplicaQuota(ReplicaId Id, long Used, long Quota, long Default, long Set, long Version)
{
    /// <summary>Whether <see cref="Default"/> is from the configuration.</summary>
    public bool IsConfigured { get; init; }

    /// <summary>The bytes of the current values.</summary>
    public long Live { get; init; }

    /// <summary>The bytes of the old versions.</summary>
    public long OldVersions { get; init; }

    public string Source => Set > 0 ? "paxi quota" : IsConfigured ? "store.quota" : "default";

    public string Percent => string.Create(CultureInfo.InvariantCulture, $"{100 * Used / Quota} %");

    public string Usage => $"{StoreQuota.Format(Used)} of {StoreQuota.Format(Quota)}";

    public string Summary => $"store: {Usage} used ({Percent}) on {Id}, the fullest replica";

    /// <summary>Null if the replica does not answer, or does not run.</summary>
    public static ReplicaQuota? Of(ReplicaLine replica) => replica.Parsed.Quota is { Limit: > 0 and var limit } quota
        ? new(replica.Id, quota.Used ?? 0, limit, quota.Default, quota.Set, quota.Version)
        {
            IsConfigured = quota.IsConfigured,
            Live = quota.Live ?? 0,
            OldVersions = quota.OldVersions ?? 0,
        }
        : null;

    public static ReplicaQuota[] All(ClusterStatus status) => [.. status.Replicas.Select(Of).OfType<ReplicaQuota>()];

    public static ReplicaQuota? Fullest(ClusterStatus status) =>
        All(status).MinBy(static replica => replica.Quota - replica.Used);

    public static void WriteJson(Utf8JsonWriter json, ReplicaLine replica)
    {
        if (Of(replica) is { } quota)
        {
            json.WriteNumber("quota_used_bytes", quota.Used);
            json.WriteNumber("quota_bytes", quota.Quota);
            json.WriteNumber("default_quota_bytes", quota.Default);
            json.WriteNumber("live_bytes", quota.Live);
            json.WriteNumber("old_version_bytes", quota.OldVersions);
        }
    }
}
