using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Hosting;

/// <summary>One <see cref="IPaxiClient"/> for the whole application.</summary>
public static class PaxiServiceCollectionExtensions
{
    /// <summary>
    /// A client with an actor system of its own, which logs to the application's <see cref="ILogger"/> and ends with
    /// the services. Wrong options stop the start of the host; nothing is connected until the first command.
    /// </summary>
    /// <param name="services">The application's.</param>
    /// <param name="section">The properties of <see cref="PaxiConnectionOptions"/>; any other key is refused.</param>
    public static IServiceCollection AddPaxiClient(this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddPaxiClient(
            options => section.Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true));
    }

    /// <inheritdoc cref="AddPaxiClient(IServiceCollection, IConfiguration)" path="/summary"/>
    public static IServiceCollection AddPaxiClient(
        this IServiceCollection services, Action<PaxiConnectionOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<PaxiConnectionOptions>().Configure(configure).ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<PaxiConnectionOptions>, Validation>());
        services.TryAddSingleton<IPaxiClient>(static provider =>
        {
            var options = provider.GetRequiredService<IOptions<PaxiConnectionOptions>>().Value;
            return options.Connect(provider.GetService<ILoggerFactory>());
        });
        return services;
    }

    /// <summary>
    /// The client of the application's own actor system, which <c>AddAkka</c> sets up with
    /// <c>PaxiHostingExtensions.WithPaxi</c> or <c>PaxiHostingExtensions.WithPaxiClient</c>.
    /// </summary>
    public static IServiceCollection AddPaxiClient(this IServiceCollection services)
    {
        const string call = "AddPaxiClient without options";
        services.TryAddSingleton<IPaxiClient>(static provider => IEmbeddedPaxi.Of(
            provider.Needed<ActorSystem>(call, "AddAkka with WithPaxi or WithPaxiClient"), call).Client);
        return services;
    }

    /// <summary>The container's own error names the type, and not the call that adds it.</summary>
    internal static T Needed<T>(this IServiceProvider services, string user, string call)
        where T : class =>
        services.GetService<T>()
        ?? throw new InvalidOperationException($"{user} finds no {typeof(T).Name} among the services; call {call} too");

    private sealed class Validation : IValidateOptions<PaxiConnectionOptions>
    {
        public ValidateOptionsResult Validate(string? name, PaxiConnectionOptions options)
        {
            try
            {
                options.Resolve();
                return ValidateOptionsResult.Success;
            }
            catch (ConfigurationException fault)
            {
                return ValidateOptionsResult.Fail(fault.Message);
            }
        }
    }
}
