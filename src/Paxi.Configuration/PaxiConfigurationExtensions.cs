using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Configuration;

/// <summary>
/// Adds a <see cref="PaxiConfigurationSource"/>. Unless it is optional, loading throws an
/// <see cref="InvalidOperationException"/> when the store cannot be read.
/// </summary>
public static class PaxiConfigurationExtensions
{
    /// <summary>Adds the keys below a prefix, from the cluster that <c>ConnectionStrings:paxi</c> names.</summary>
    /// <exception cref="InvalidOperationException">The configuration has no such connection string yet.</exception>
    public static IConfigurationBuilder AddPaxi(
        this IConfigurationManager configuration, string prefix, bool optional = false) =>
        configuration.GetConnectionString(PaxiConnectionOptions.ConnectionStringName) is { Length: > 0 } text
            ? configuration.AddPaxi(text, prefix, optional)
            : throw new InvalidOperationException(
                "AddPaxi needs ConnectionStrings:paxi, such as \"HOST:PORT,HOST:PORT\", in an earlier source");

    /// <summary>Adds the keys below a prefix, given a <see cref="PaxiConnectionOptions.ConnectionString"/>.</summary>
    public static IConfigurationBuilder AddPaxi(
        this IConfigurationBuilder builder, string connectionString, string prefix, bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        var options = new PaxiConnectionOptions { ConnectionString = connectionString };
        return builder.AddPaxi(
            source => (source.Connection, source.Prefix, source.Optional) = (options, prefix, optional));
    }

    /// <summary>Adds the keys below a prefix, with a separate client, because no services exist yet.</summary>
    /// <param name="connection">A section with the properties of <see cref="PaxiConnectionOptions"/>.</param>
    public static IConfigurationBuilder AddPaxi(
        this IConfigurationBuilder builder, IConfiguration connection, string prefix, bool optional = false) =>
        builder.AddPaxi(connection, prefix, NullLoggerFactory.Instance, optional);

    /// <inheritdoc cref="AddPaxi(IConfigurationBuilder, IConfiguration, string, bool)"/>
    /// <param name="loggerFactory">See <see cref="PaxiConfigurationSource.LoggerFactory"/>.</param>
    public static IConfigurationBuilder AddPaxi(
        this IConfigurationBuilder builder, IConfiguration connection, string prefix, ILoggerFactory loggerFactory,
        bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(connection);
        var options = new PaxiConnectionOptions();
        connection.Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true);
        return builder.AddPaxi(source =>
        {
            (source.Connection, source.Prefix, source.Optional) = (options, prefix, optional);
            source.LoggerFactory = loggerFactory;
        });
    }

    /// <summary>Adds the keys below a prefix, with a client that the application owns and disposes of.</summary>
    public static IConfigurationBuilder AddPaxi(
        this IConfigurationBuilder builder, IPaxiClient client, string prefix, bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(client);
        return builder.AddPaxi(source => (source.Client, source.Prefix, source.Optional) = (client, prefix, optional));
    }

    /// <summary>Adds a source whose properties are set by a callback.</summary>
    public static IConfigurationBuilder AddPaxi(this IConfigurationBuilder builder, Action<PaxiConfigurationSource> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        return builder.Add(configure);
    }
}
