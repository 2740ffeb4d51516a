using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <summary>Computes the result of a health check from a replica's status.</summary>
internal static class ReplicaHealthCheck
{
    /// <param name="fault">Why the check fails; null if it does not.</param>
    /// <param name="failure">The status to report when the check fails.</param>
    public static HealthCheckResult Result(ReplicaStatus? status, string? fault, HealthStatus failure)
    {
        if (fault is not null)
        {
            return new HealthCheckResult(failure, fault);
        }

        // These problems affect all replicas at once, so a failure would take the whole application out of service.
        return status is not null && Problems(status.Parse()).ToArray() is [_, ..] problems
            ? HealthCheckResult.Degraded(string.Join("; ", problems))
            : HealthCheckResult.Healthy();
    }

    private static IEnumerable<string> Problems(ParsedStatus status)
    {
        if (status.Machine.Mismatch is { } peers)
        {
            yield return $"the state machine differs from that of {peers}";
        }

        if (status.Machine.Outvoted > 0)
        {
            yield return "the replica has discarded a state that differed from that of the majority "
                + "(correct the state machine, and restart the replica)";
        }

        if (status.Links.Unavailable is { Length: > 0 } missing)
        {
            yield return $"voters are missing: {string.Join(' ', missing)} (restart or remove them)";
        }

        if (status.Quota.RefusedBy == WriteLimit.MaximumSize)
        {
            yield return "the store is full and has its maximum size (delete data)";
        }
        else if (status.Quota.RefusedBy == WriteLimit.Disk)
        {
            yield return $"the store is full (give {status.Quota.FullReplica} more disk space)";
        }
        else if (status.Quota.RefusesWrites)
        {
            yield return "the store is full (delete data, or raise the quota)";
        }
    }
}
