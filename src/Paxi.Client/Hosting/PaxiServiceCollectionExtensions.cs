using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Hosting;

/// <summary>Registers one <see cref="IPaxiClient"/> for the entire application.</summary>
public static class PaxiServiceCollectionExtensions
{
    /// <summary>
    /// A configuration key. It also names the options of <see cref="AddPaxiClient(IServiceCollection)"/>.
    /// </summary>
    private const string FromConnectionString = $"ConnectionStrings:{PaxiConnectionOptions.ConnectionStringName}";

    /// <summary>
    /// Registers a client with its own actor system, which logs to the application's <see cref="ILogger"/> and is
    /// disposed of with the services. Invalid options keep the host from starting. No connection is opened until the
    /// first command. Options without addresses use <c>ConnectionStrings:paxi</c>.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="section">
    /// A section with the properties of <see cref="PaxiConnectionOptions"/>. Any other key is an error.
    /// </param>
    public static IServiceCollection AddPaxiClient(this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddPaxiClient(
            options => section.Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true));
    }

    /// <summary>Registers a client for a <see cref="PaxiConnectionOptions.ConnectionString"/>.</summary>
    public static IServiceCollection AddPaxiClient(this IServiceCollection services, string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        return services.AddPaxiClient(options => options.ConnectionString = connectionString);
    }

    /// <inheritdoc cref="AddPaxiClient(IServiceCollection, IConfiguration)" path="/summary"/>
    public static IServiceCollection AddPaxiClient(
        this IServiceCollection services, Action<PaxiConnectionOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        AddOptions(services, Options.DefaultName).Configure(configure);
        services.TryAddSingleton<IPaxiClient>(static provider =>
        {
            var options = provider.GetRequiredService<IOptions<PaxiConnectionOptions>>().Value;
            return options.Connect(provider.GetService<ILoggerFactory>());
        });
        return services;
    }

    /// <summary>
    /// Registers a client for <c>ConnectionStrings:paxi</c> in the configuration. Without that entry, it registers the
    /// client of the application's own actor system, which <c>AddAkka</c> sets up with
    /// <c>PaxiHostingExtensions.WithPaxi</c> or <c>PaxiHostingExtensions.WithPaxiClient</c>.
    /// </summary>
    public static IServiceCollection AddPaxiClient(this IServiceCollection services)
    {
        const string call = $"AddPaxiClient without options or {FromConnectionString}";
        AddOptions(services, FromConnectionString);
        services.TryAddSingleton<IPaxiClient>(static provider =>
        {
            var options = provider.GetRequiredService<IOptionsMonitor<PaxiConnectionOptions>>()
                .Get(FromConnectionString);
            return options.HasAddresses
                ? options.Connect(provider.GetService<ILoggerFactory>())
                : IEmbeddedPaxi.Of(provider.Needed<ActorSystem>(call, "AddAkka with WithPaxi or WithPaxiClient"), call)
                    .Client;
        });
        return services;
    }

    /// <summary>
    /// Resolves a service that the method <c>user</c> needs. Unlike the container's error, this one names the
    /// <c>call</c> that registers it.
    /// </summary>
    internal static T Needed<T>(this IServiceProvider services, string user, string call)
        where T : class =>
        services.GetService<T>()
        ?? throw new InvalidOperationException(
            $"{user} needs {typeof(T).Name}, which is not registered as a service; also call {call}");

    private static OptionsBuilder<PaxiConnectionOptions> AddOptions(IServiceCollection services, string name)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<PaxiConnectionOptions>, Validation>());
        return services.AddOptions<PaxiConnectionOptions>(name).ValidateOnStart()
            .PostConfigure<IServiceProvider>(static (options, provider) =>
            {
                if (!options.HasAddresses)
                {
                    options.ConnectionString = provider.GetService<IConfiguration>()?[FromConnectionString];
                }
            });
    }

    private sealed class Validation : IValidateOptions<PaxiConnectionOptions>
    {
        public ValidateOptionsResult Validate(string? name, PaxiConnectionOptions options)
        {
            if (name == FromConnectionString && !options.HasAddresses)
            {
                return ValidateOptionsResult.Skip;
            }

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
