using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Hosting;

/// <summary>The connection string of an application's actor system.</summary>
internal sealed class ConnectionSetup(string connectionString, Action<PaxiConnectionOptions>? configure) : Setup
{
    /// <summary>The one that was passed to <c>WithPaxiClient</c>; null for none.</summary>
    public static ConnectionSetup? FindGiven(ActorSystem system) =>
        system.Settings.Setup.Get<ConnectionSetup>() is { HasValue: true } setup ? setup.Value : null;

    /// <summary>The one in <c>ConnectionStrings:paxi</c>; null for none.</summary>
    public static ConnectionSetup? FindConfigured(ActorSystem system)
    {
        var configuration = system.Settings.Setup.Get<DependencyResolverSetup>().HasValue
            ? DependencyResolver.For(system).Resolver.GetService<IConfiguration>()
            : null;
        var text = configuration?.GetConnectionString(PaxiConnectionOptions.ConnectionStringName);
        return string.IsNullOrWhiteSpace(text) ? null : new ConnectionSetup(text, null);
    }

    /// <summary>The options, which fall back to the system's section <c>paxi</c>, except for its addresses.</summary>
    public PaxiConnectionOptions OptionsFor(ActorSystem system)
    {
        var section = new HoconObject();
        foreach (var (key, value) in system.Settings.Config.GetConfig("paxi").Root.GetObject().Items)
        {
            if (key is not ("address" or "http-address" or "etcd-address"))
            {
                section.Items.Add(key, value);
            }
        }

        var root = new HoconValue();
        root.AppendValue(section);
        var options = new PaxiConnectionOptions
        {
            ConnectionString = connectionString,
            Defaults = new Config(new HoconRoot(root)),
            Choice = ClusterChoice.Of(system, connectionString),
        };
        configure?.Invoke(options);
        return options;
    }
}
