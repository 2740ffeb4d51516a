using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.OwnMachines;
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

        if (status?.Find(KernelRoles.Machine, MachineActor.Differs) is not ({ } peers and not "none"))
        {
            return HealthCheckResult.Healthy();
        }

        // One replica that has diverged must not take those that agree out of service.
        return HealthCheckResult.Degraded($"the state machine differs from that of {peers}");
    }
}
