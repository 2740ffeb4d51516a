using Akka.Actor;
using Akka.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Adds Paxi to Akka.Hosting, without changing the application's serializers, persistence or remote deployment. It sets
/// the frame size of Akka.Remote to what Paxi needs. If the application sets
/// <c>akka.remote.dot-netty.tcp.maximum-frame-size</c> itself, that value applies, and startup fails if it is too
/// small. <see cref="PaxiClientOptions.UsePaxiTransport"/> describes which transport Akka.Remote uses.
/// </summary>
public static class PaxiHostingExtensions
{
    /// <summary>
    /// Adds a client of the replicas in <c>paxi.address</c>, or else in <c>ConnectionStrings:paxi</c>. Its actor is
    /// registered as <c>IRequiredActor&lt;PaxiClient&gt;</c>. If neither is set, the host fails to start with a
    /// <see cref="ConfigurationException"/>.
    /// </summary>
    public static AkkaConfigurationBuilder WithPaxiClient(this AkkaConfigurationBuilder builder) =>
        builder.WithPaxiClient(new PaxiClientOptions());

    /// <summary>
    /// Adds a client for a connection string, such as <c>"localhost:4111"</c>. Its actor is registered as
    /// <c>IRequiredActor&lt;PaxiClient&gt;</c>, and answers each <see cref="Command"/> with a <see cref="Reply"/>. It
    /// neither needs nor changes the application's remoting. The cluster need not be running, but with an invalid
    /// string the host fails to start with a <see cref="ConfigurationException"/>.
    /// </summary>
    /// <param name="builder">The application's actor system.</param>
    /// <param name="connectionString">See <see cref="PaxiConnectionOptions.ConnectionString"/>.</param>
    /// <param name="configure">Sets options that override the string, such as a token.</param>
    /// <exception cref="ArgumentException">The connection string is null or empty.</exception>
    public static AkkaConfigurationBuilder WithPaxiClient(
        this AkkaConfigurationBuilder builder, string connectionString, Action<PaxiConnectionOptions>? configure = null)
    {
        // Without the optional parameter, WithPaxiClient(new() { ... }) would be ambiguous.
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        var serializers = Reference.Under("akka", Reference.Under("actor", Reference.Whole.GetConfig("akka.actor")));
        return builder.AddSetup(new ConnectionSetup(connectionString, configure))
            .AddHocon(serializers, HoconAddMode.Append)
            .AddHocon(Reference.Under("paxi", Reference.Section()), HoconAddMode.Append)
            .WithActors(RegisterClient);
    }

    /// <summary>
    /// Adds a client of remote replicas. If the system has Akka.Remote, the client uses it, and each address must be
    /// spelled as in its replica's configuration. Without addresses, <c>ConnectionStrings:paxi</c> applies. The client
    /// is <c>PaxiExtension.Get(system).Client</c>; its actor is registered as <c>IRequiredActor&lt;PaxiClient&gt;</c>.
    /// </summary>
    public static AkkaConfigurationBuilder WithPaxiClient(this AkkaConfigurationBuilder builder, PaxiClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(options);
        return builder.WithSettings(options).WithActors(RegisterClient);
    }

    /// <summary>
    /// Adds a replica, and a client that tries it first. The system must listen at the replica's address. It needs
    /// Akka.Remote (<c>WithRemoting</c>). With <c>WithClustering</c> and no addresses, the replica finds its cluster
    /// through the seed nodes. The roles of <see cref="Membership.NodeRoles.Of"/> are optional. The
    /// replica's actor is registered as <c>IRequiredActor&lt;PaxiExtension&gt;</c>, and the client's as
    /// <c>IRequiredActor&lt;PaxiClient&gt;</c>.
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
            // This runs after the application has started its actors, so that their names take precedence.
            var paxi = PaxiExtension.Get(system);
            paxi.Forward(paxi.Replica!);
        });
    }

    private static void RegisterClient(ActorSystem system, IActorRegistry registry) =>
        registry.Register<PaxiClient>(PaxiExtension.Get(system).Client.Actor);

    private static AkkaConfigurationBuilder WithSettings(this AkkaConfigurationBuilder builder, PaxiClientOptions options)
    {
        var own = options.ToHocon();
        var tls = own.HasPath("paxi") ? Security.TlsFiles.Of(own.GetConfig("paxi")) : null;

        // Such a client runs in a separate actor system. If the application has Akka.Remote, Paxi's transport reports
        // that TLS needs a certificate there.
        var isClientWithoutCertificate = tls is { HasCertificate: false } && options is not PaxiOptions;
        if (options.RequiresPaxiTransport || isClientWithoutCertificate)
        {
            builder.AddHocon(TransportCheck.Ours, HoconAddMode.Prepend);
        }
        else if (options.UsePaxiTransport)
        {
            builder.AddHocon(SocketTransportSelector.Hocon, HoconAddMode.Append);
        }
        else
        {
            builder.AddHocon(SocketTransportSelector.DotNettyHocon, HoconAddMode.Append);
        }

        if (tls is not null)
        {
            // Only Akka's own transport needs these. Paxi's transport reads the TLS settings itself.
            builder.AddHocon($"{TransportCheck.Section}.enable-ssl = on", HoconAddMode.Prepend);
            if (!isClientWithoutCertificate)
            {
                builder.AddSetup(tls.ForAkkasTransport());
            }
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
