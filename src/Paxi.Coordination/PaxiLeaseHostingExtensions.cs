using Akka.Hosting;

namespace Paxi.Coordination;

/// <summary>Leases in Paxi for Akka.Hosting.</summary>
public static class PaxiLeaseHostingExtensions
{
    /// <summary>Sets up the lease at <see cref="PaxiLease.ConfigPath"/>; nothing uses it until it is named.</summary>
    /// <exception cref="ArgumentException">Both a connection and a client are given.</exception>
    /// <exception cref="Akka.Configuration.ConfigurationException">The connection was set to null, and there is no other way to the store.</exception>
    public static AkkaConfigurationBuilder WithPaxiLease(this AkkaConfigurationBuilder builder, PaxiLeaseOption option)
    {
        ArgumentNullException.ThrowIfNull(option);
        option.Apply(builder);
        return builder;
    }
}
