using System.Text.Json;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Live;

/// <summary>Writes the verdict, the number of keys and the quota usage of <c>/_paxi/state</c>.</summary>
/// <param name="settings">The section <c>paxi</c>.</param>
internal sealed class HealthSummary(ReplicaAccess access, Config settings)
{
    /// <param name="reports">The <see cref="Report"/> of each replica; null if it does not respond.</param>
    public void Write(Utf8JsonWriter json, IReadOnlyList<(ReplicaAddress Replica, string? Report)> reports)
    {
        var status = ClusterStatus.Of(
            access.Algorithm,
            [.. reports.Select(static one => one.Replica)],
            [.. reports.Select(one => (Read(one.Replica, one.Report), (string?)null))]);
        var quorum = QuorumCheck.Of(status, settings);
        var verdict = ClusterVerdict.Of(status, quorum);
        json.WriteStartObject("verdict");
        json.WriteString("severity", verdict.Severity.ToString().ToLowerInvariant());
        json.WriteString("title", verdict.Title);
        json.WriteString("cause", verdict.Cause);
        json.WriteString("advice", verdict.Advice);
        json.WriteBoolean("advises_reconnecting", verdict.AdvisesReconnecting);
        json.WritePropertyName("tolerance");
        JsonSerializer.Serialize(json, new ClusterTolerance(status, quorum, settings).Lines());
        json.WriteBoolean("lacks_quorum", quorum is { HasQuorum: false, IsSplit: false });
        json.WritePropertyName("cut_off");
        JsonSerializer.Serialize(json, quorum.CutOff.Select(static id => id.ToString()));
        json.WriteStartObject("unready");
        foreach (var replica in status.Replicas)
        {
            if (replica.Health is { Kind: not ProblemKind.NotRunning } problem)
            {
                json.WriteString(replica.Id.ToString(), problem.Message);
            }
        }

        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteBoolean("local_reads", settings.GetString("read") == "any");
        var stored = status.Replicas.Select(static line => line.Parsed)
            .Max(static one => one.Protocol.StoredObjects ?? one.Protocol.Objects ?? one.Gateway.Keys);
        if (stored is { } keys)
        {
            json.WriteNumber("stored_keys", keys);
        }

        if (ReplicaQuota.Fullest(status) is { } fullest)
        {
            json.WriteStartObject("quota");
            json.WriteNumber("share", (double)fullest.Used / fullest.Quota);
            json.WriteString("usage", fullest.Usage);
            json.WriteEndObject();
        }
    }

    private NodeStatus? Read(ReplicaAddress replica, string? report)
    {
        try
        {
            if (JsonSerializer.Deserialize<NodeStatus>(report ?? "null", JsonSerializerOptions.Web)
                is not { Roles: { } roles } status || roles.Values.Any(static role => role is null))
            {
                return null;
            }

            // A report has only the state, the reason and the roles.
            return status with
            {
                Id = replica.Id.ToString(),
                Algorithm = access.Algorithm,
                Members = [],
                Placement = PlacementDocument.Of(access.Epoch()),
            };
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
