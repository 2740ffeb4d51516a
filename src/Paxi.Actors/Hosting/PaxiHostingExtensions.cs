using Akka.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Paxi for Akka.Hosting. The application's own serializers, persistence and remote deployment stay as they are. The
/// frames of Akka.Remote get the size that Paxi needs; where the application sets
/// <c>akka.remote.dot-netty.tcp.maximum-frame-size</c> itself, that holds, and the start fails when it is too small.
/// </summary>
public static class PaxiHostingExtensions
{
    /// <summary>
    /// A client of replicas that run elsewhere. The system needs Akka.Remote, as by <c>WithRemoting</c>. The client is
    /// <c>PaxiExtension.Get(system).Client</c>; its actor is registered as <c>IRequiredActor&lt;PaxiClient&gt;</c>.
    /// </summary>
    public static AkkaConfigurationBuilder WithPaxiClient(this AkkaConfigurationBuilder builder, PaxiClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(options);
        return builder.WithSettings(options).WithActors((system, registry) => registry.Register<PaxiClient>(PaxiExtension.Get(system).Client.Actor));
    }

    /// <summary>
    /// A replica in this system, and a client that asks it first. The system needs Akka.Remote, as by <c>WithRemoting</c>, or
    /// Akka.Cluster with the roles of <see cref="Membership.NodeRoles.Of"/>, and listens where the addresses say. The replica's actor is
    /// registered as <c>IRequiredActor&lt;PaxiExtension&gt;</c>, the client's as <c>IRequiredActor&lt;PaxiClient&gt;</c>.
    /// </summary>
    public static AkkaConfigurationBuilder WithPaxi(this AkkaConfigurationBuilder builder, PaxiOptions options)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(options);
        builder.AddSetup(new ReplicaSetup(options.Self, WireRegistry.Of(options.Protocol)));
        return builder.WithSettings(options).WithActors((system, registry) =>
        {
            var paxi = PaxiExtension.Get(system);
            registry.Register<PaxiExtension>(paxi.StartWithoutForwards(options).Replica);
            registry.Register<PaxiClient>(paxi.Client.Actor);
        }).AddStartup((system, _) =>
        {
            // Behind all of the application's actors, which have the first claim to a name.
            var paxi = PaxiExtension.Get(system);
            paxi.Forward(paxi.Replica!);
        });
    }

    private static AkkaConfigurationBuilder WithSettings(this AkkaConfigurationBuilder builder, PaxiClientOptions options)
    {
        var own = options.ToHocon();
        if (own.HasPath("paxi") && Security.TlsFiles.Of(own.GetConfig("paxi")) is { } tls)
        {
            // For Akka's own transport; Paxi's reads the section itself.
            builder.AddSetup(tls.ForAkkasTransport()).AddHocon($"{TransportCheck.Section}.enable-ssl = on", HoconAddMode.Prepend);
        }

        if (options.TokenWarning(Environment.GetEnvironmentVariable(Security.AccessRules.TokenVariable)) is { } warning)
        {
            builder.WithActors((system, _) => Akka.Event.Logging.GetLogger(system, typeof(PaxiExtension))
                .Log(Akka.Event.LogLevel.WarningLevel, null, warning));
        }

        var configured = own.IsEmpty ? builder : builder.AddHocon(own, HoconAddMode.Prepend);
        return configured.AddHocon(Reference.Whole, HoconAddMode.Append);
    }
}
