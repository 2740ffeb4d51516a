using System.Globalization;
using System.Text;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Coordination;

/// <summary>
/// The Akka.Hosting options of <see cref="PaxiLease"/>. Pass them to
/// <see cref="PaxiLeaseHostingExtensions.WithPaxiLease"/>, and set them as the <c>LeaseImplementation</c> of a
/// split-brain resolver, singleton or shard region. A null property keeps its HOCON value. Without any other
/// connection, the lease uses <c>ConnectionStrings:paxi</c> of the application's configuration, or else the replicas of
/// <c>WithPaxi</c> or <c>WithPaxiClient</c>.
/// </summary>
public sealed class PaxiLeaseOption : LeaseOptionBase
{
    private bool _isConnectionAssigned;

    /// <inheritdoc cref="PaxiLeaseSetup(PaxiConnectionOptions)" path="/summary"/>
    public PaxiConnectionOptions? Connection
    {
        get;
        set => (field, _isConnectionAssigned) = (value, true);
    }

    /// <inheritdoc cref="PaxiLeaseSetup(IPaxiClient)" path="/summary"/>
    public IPaxiClient? Client { get; set; }

    /// <summary>The key prefix of the leases. The default is <c>akka/leases/</c>.</summary>
    public string? Prefix { get; set; }

    /// <summary>How long a lease lasts after its owner crashes or is partitioned. Akka's default is 120 s.</summary>
    public TimeSpan? HeartbeatTimeout { get; set; }

    /// <summary>
    /// The renewal interval, which must be less than half of the timeout. If <see cref="HeartbeatTimeout"/> is set, the
    /// default is a tenth of it.
    /// </summary>
    public TimeSpan? HeartbeatInterval { get; set; }

    /// <summary>The timeout for acquiring or releasing the lease. Akka's default is 5 s.</summary>
    public TimeSpan? OperationTimeout { get; set; }

    /// <inheritdoc/>
    public override string ConfigPath => PaxiLease.ConfigPath;

    /// <inheritdoc/>
    public override Type Class => typeof(PaxiLease);

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">Both a connection and a client are given.</exception>
    /// <exception cref="ConfigurationException">The connection was set to null, and no other is configured.</exception>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (Connection is not null && Client is not null)
        {
            throw new ArgumentException("PaxiLeaseOption takes either Connection or Client");
        }

        // A missing section binds to null. Fail now, because later Akka's own actor failures would hide the cause.
        if (_isConnectionAssigned && Connection is null && Client is null && !HasConnection(builder))
        {
            throw new ConfigurationException(
                "PaxiLeaseOption.Connection was set to null: the configuration may lack the section Paxi, "
                + "as \"Paxi\": { \"Replicas\": { \"1.1\": \"HOST:PORT\" } }");
        }

        var text = new StringBuilder("lease-class = \"Paxi.Coordination.PaxiLease, Paxi.Coordination\"\n");
        if (Prefix is not null)
        {
            text.Append(CultureInfo.InvariantCulture, $"prefix = \"{string.Concat(Prefix.Select(static c => $"\\u{(int)c:x4}"))}\"\n");
        }

        Add("heartbeat-timeout", HeartbeatTimeout);
        Add("heartbeat-interval", HeartbeatInterval ?? HeartbeatTimeout / 10);
        Add("lease-operation-timeout", OperationTimeout);
        builder.AddHocon($"{ConfigPath} {{\n{text}}}", HoconAddMode.Prepend);
        if (Connection is not null || Client is not null)
        {
            builder.AddSetup(Client is null ? new PaxiLeaseSetup(Connection!) : new PaxiLeaseSetup(Client));
        }

        void Add(string key, TimeSpan? time)
        {
            if (time is { } value)
            {
                text.Append(CultureInfo.InvariantCulture, $"{key} = {(long)value.TotalMilliseconds}ms\n");
            }
        }
    }

    private bool HasConnection(AkkaConfigurationBuilder builder) =>
        builder.Setups.OfType<PaxiLeaseSetup>().Any() || (builder.Configuration.HasValue && builder.Configuration.Value.HasPath($"{ConfigPath}.client"));
}
