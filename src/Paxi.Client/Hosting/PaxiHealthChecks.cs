using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Hosting;

/// <summary>
/// For readiness probes. A restart mends neither a partition nor a lost quorum, so they are none for liveness.
/// </summary>
public static class PaxiHealthChecks
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Healthy while the deployment answers a read of the registered <see cref="IPaxiClient"/> within 3 s.
    /// </summary>
    /// <param name="checks">From <c>AddHealthChecks</c>.</param>
    /// <param name="name">Of the check.</param>
    /// <param name="probe">
    /// Null reads the key <c>paxi/health</c> by the log, which needs a quorum. A state machine of one's own needs one
    /// of its own reads here. Its <see cref="Command.Timeout"/> holds where it has one.
    /// </param>
    /// <param name="tags">For choosing among checks.</param>
    public static IHealthChecksBuilder AddPaxi(
        this IHealthChecksBuilder checks, string name = "paxi", Command? probe = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(checks);
        var read = probe ?? new Get("paxi/health") { Mode = ReadMode.Log };
        read = read with { Timeout = read.Timeout ?? DefaultTimeout };
        return checks.Add(new HealthCheckRegistration(
            name,
            services =>
                new ClusterCheck(services.Needed<IPaxiClient>("the health check AddPaxi", "AddPaxiClient"), read),
            null,
            tags));
    }

    /// <summary>
    /// Healthy while the replica of this process is ready, as <c>PaxiExtension.WhyNotReadyAsync</c> says. Where its
    /// state machine differs from that of another voter it is degraded, and fails where it differs from most of them.
    /// </summary>
    /// <param name="checks">From <c>AddHealthChecks</c>.</param>
    /// <param name="name">Of the check.</param>
    /// <param name="tags">For choosing among checks.</param>
    public static IHealthChecksBuilder AddPaxiReplica(
        this IHealthChecksBuilder checks, string name = "paxi-replica", IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(checks);
        return checks.Add(new HealthCheckRegistration(
            name,
            static services =>
                new ReplicaCheck(services.Needed<ActorSystem>("AddPaxiReplica", "AddAkka with WithPaxi")),
            null,
            tags));
    }

    private static HealthCheckResult Result(HealthCheckContext context, string? fault) =>
        fault is null ? HealthCheckResult.Healthy() : new(context.Registration.FailureStatus, fault);

    private sealed class ClusterCheck(IPaxiClient client, Command read) : IHealthCheck
    {
        public async Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            var reply = await client.SendAsync(read, cancellationToken).ConfigureAwait(false);
            return Result(context, reply.Outcome == Outcome.Done ? null : $"a read was not done: {reply.Error}");
        }
    }

    private sealed class ReplicaCheck(ActorSystem system) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default) =>
            IEmbeddedPaxi.Of(system, "AddPaxiReplica")
                .CheckReplicaAsync(context.Registration.FailureStatus, cancellationToken);
    }
}
