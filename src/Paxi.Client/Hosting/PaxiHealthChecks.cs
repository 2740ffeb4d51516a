using System.Runtime.CompilerServices;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Health checks for readiness probes. Do not use them for liveness probes, because a restart fixes neither a partition
/// nor a lost quorum.
/// </summary>
public static class PaxiHealthChecks
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Adds a check that is healthy if the cluster answers a read of the registered <see cref="IPaxiClient"/> within 3
    /// s. It is degraded if the replica that the client uses reports a missing voter, a full store, or state machines
    /// that differ. That needs a <see cref="PaxiClient"/> with the permission <c>monitor</c>, or <c>read</c> for all
    /// keys. Otherwise only the read is checked.
    /// </summary>
    /// <param name="checks">The builder from <c>AddHealthChecks</c>.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="probe">
    /// The read to send. Null reads the key <c>paxi/health</c> in the mode <c>Log</c>, which needs a quorum. A replica
    /// with a custom state machine answers that read itself, after it has heard from a quorum. If the command has a
    /// <see cref="Command.Timeout"/>, that replaces the 3 s.
    /// </param>
    /// <param name="tags">Tags for filtering health checks.</param>
    public static IHealthChecksBuilder AddPaxi(
        this IHealthChecksBuilder checks, string name = "paxi", Command? probe = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(checks);
        var read = probe ?? ClientProbes.Health with { Mode = ReadMode.Log };
        read = read with { Timeout = read.Timeout ?? DefaultTimeout };

        // The factory runs for every probe, but a check must remember whether its status request was answered.
        var byClient = new ConditionalWeakTable<IPaxiClient, ClusterCheck>();
        return checks.Add(new HealthCheckRegistration(
            name,
            services => byClient.GetValue(
                services.Needed<IPaxiClient>("the health check AddPaxi", "AddPaxiClient"),
                client => new ClusterCheck(client, read)),
            null,
            tags));
    }

    /// <summary>
    /// Adds a check that is healthy while the replica in this process is ready, as reported by
    /// <c>PaxiExtension.WhyNotReadyAsync</c>. It is degraded if a voter is missing, the store is full, or the
    /// replica's state differs from that of another voter or was replaced for that reason. It fails while the state
    /// differs from most voters.
    /// </summary>
    /// <param name="checks">The builder from <c>AddHealthChecks</c>.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="tags">Tags for filtering health checks.</param>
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

    private sealed class ClusterCheck(IPaxiClient client, Command read) : IHealthCheck
    {
        private readonly StatusProbe? _status = client is PaxiClient own ? StatusProbe.Of(own, read.Mode) : null;

        public async Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            var reply = await client.SendAsync(read, cancellationToken).ConfigureAwait(false);
            var fault = reply.Outcome == Outcome.Done ? null : $"a read did not succeed: {reply.Error}";
            var status = fault is null && _status is not null
                ? await _status.GetAsync(cancellationToken).ConfigureAwait(false)
                : null;
            return ReplicaHealthCheck.Result(status, fault, context.Registration.FailureStatus);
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
