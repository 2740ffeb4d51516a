using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Quotas;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <summary>Computes the result of <see cref="PaxiHealthChecks.AddPaxiReplica"/>.</summary>
internal static class ReplicaHealthCheck
{
    /// <param name="fault">Why the replica is not ready; null when it is.</param>
    /// <param name="failure">The status to report when the replica is unhealthy.</param>
    public static HealthCheckResult Result(ReplicaStatus? status, string? fault, HealthStatus failure)
    {
        if (fault is not null)
        {
            return new HealthCheckResult(failure, fault);
        }

        // These problems affect all replicas at once, so a failure would take the whole application out of service.
        return status is not null && Problems(status).ToArray() is [_, ..] problems
            ? HealthCheckResult.Degraded(string.Join("; ", problems))
            : HealthCheckResult.Healthy();
    }

    private static IEnumerable<string> Problems(ReplicaStatus status)
    {
        if (status.Find(KernelRoles.Machine, MachineActor.Differs) is { } peers and not "none")
        {
            yield return $"the state machine differs from that of {peers}";
        }

        if (status.Find(ReplicaHandle.LinksName, LinksActor.Unavailable) is { Length: > 0 } missing)
        {
            yield return $"voters are missing: {missing} (restart or remove them)";
        }

        var limit = status.Find(KernelRoles.Gateway, QuotaAdmission.RefusedBy);
        if (limit == QuotaAdmission.MaximumSize)
        {
            yield return "the store is full and has its maximum size (delete data)";
        }
        else if (limit is not null || status.Find(KernelRoles.Gateway, "quota_full") is not null)
        {
            yield return "the store is full (delete data, or raise the quota)";
        }
    }
}
