using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Paxi.Actors.Clients;

namespace Paxi.Caching;

/// <summary>Registers Paxi as the application's <see cref="IDistributedCache"/>.</summary>
public static class PaxiCacheServiceCollectionExtensions
{
    /// <summary>
    /// Registers a cache that uses the <see cref="IPaxiClient"/> from <c>AddPaxiClient</c>. It replaces any cache that
    /// was registered before.
    /// </summary>
    public static IServiceCollection AddPaxiCache(this IServiceCollection services, Action<PaxiCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<PaxiCacheOptions>().Configure(options => configure?.Invoke(options));
        return services.AddSingleton<IDistributedCache>(static provider => new PaxiCache(
            provider.GetService<IPaxiClient>()
                ?? throw new InvalidOperationException(
                    "AddPaxiCache needs IPaxiClient, which is not registered as a service; also call AddPaxiClient"),
            provider.GetRequiredService<IOptions<PaxiCacheOptions>>().Value));
    }
}
