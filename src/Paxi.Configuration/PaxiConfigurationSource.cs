using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Configuration;

/// <summary>
/// A configuration source for the keys below a prefix. With the prefix <c>shop</c>, the key <c>shop/Mail/Host</c>
/// becomes <c>Mail:Host</c>. Values are UTF-8. If several keys map to one setting, because they differ only by case or
/// by <c>/</c> versus <c>:</c>, the one written last wins.
/// </summary>
public sealed class PaxiConfigurationSource : IConfigurationSource
{
    /// <summary>A client that the application disposes of. Set either this or <see cref="Connection"/>.</summary>
    public IPaxiClient? Client { get; set; }

    /// <summary>The options of a separate client, which is disposed of with the configuration.</summary>
    public PaxiConnectionOptions? Connection { get; set; }

    /// <summary>The key prefix, or empty for the whole store. A missing trailing slash is added.</summary>
    public string Prefix { get; set; } = "";

    /// <summary>
    /// Whether the application starts without these keys if the store cannot be read, or with one replica's copy of
    /// them in a per-object protocol. With <see cref="ReloadOnChange"/>, they are loaded once it can be read. A prefix
    /// without keys is never an error.
    /// </summary>
    public bool Optional { get; set; }

    /// <summary>Whether the configuration is reloaded when a key changes. The default is true.</summary>
    public bool ReloadOnChange { get; set; } = true;

    /// <summary>How long loading waits for the store; from 1 ms to a day.</summary>
    public TimeSpan LoadTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Receives the errors that are not thrown: from an optional load, a reload or a listener.</summary>
    public Action<Exception>? OnError { get; set; }

    /// <summary>
    /// Receives the faults that are not thrown, and the log of the source's own client. The application disposes of
    /// it. If it is null, nothing is logged.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <exception cref="InvalidOperationException">A property is invalid. The message names it.</exception>
    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        var wrong = this switch
        {
            { Client: null, Connection: null } or { Client: not null, Connection: not null } =>
                "set either Client or Connection",
            { Prefix: null } => "Prefix must not be null, but it may be empty",
            { LoadTimeout: { TotalMilliseconds: < 1 } or { TotalDays: > 1 } } =>
                $"LoadTimeout = {LoadTimeout}: it must be from 1 ms to 1 day",
            _ => null,
        };
        return wrong is null
            ? new PaxiConfigurationProvider((PaxiConfigurationSource)MemberwiseClone())
            : throw new InvalidOperationException($"{wrong} (in the Paxi configuration source)");
    }
}
