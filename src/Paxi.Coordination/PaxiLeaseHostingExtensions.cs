using Akka.Hosting;

namespace Paxi.Coordination;

/// <summary>Configures Akka leases in Paxi with Akka.Hosting.</summary>
public static class PaxiLeaseHostingExtensions
{
    /// <summary>Configures the lease at <see cref="PaxiLease.ConfigPath"/>, for other modules to refer to.</summary>
    /// <exception cref="ArgumentException">Both a connection and a client are given.</exception>
    /// <exception cref="Akka.Configuration.ConfigurationException">
    /// The connection was set to null, and no other connection is configured.
    /// </exception>
    public static AkkaConfigurationBuilder WithPaxiLease(this AkkaConfigurationBuilder builder, PaxiLeaseOption option)
    {
        ArgumentNullException.ThrowIfNull(option);
        option.Apply(builder);
        return builder;
    }
}
