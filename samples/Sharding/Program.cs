// Sharded, event-sourced carts without a database. Start three processes, with --node 1, --node 2 and --node 3.
// Each embeds a replica, unless --ConnectionStrings:paxi names separate servers.
// To create the cluster of embedded replicas, add --bootstrap true to the first start of one process.
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Streams.Dsl;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Persistence;
using Paxi.Protocols;
using Sharding;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
var self = new ReplicaId(1, builder.Configuration.GetValue<ushort>("node", 1));
var isEmbedded = builder.Configuration.GetConnectionString("paxi") is null;
var tls = builder.Configuration.GetSection("tls").Get<PaxiTlsOptions>();
if (tls is not null && !isEmbedded)
{
    throw new InvalidOperationException("--tls:* needs an embedded replica. With separate servers, put the "
        + "certificates in the connection string, and configure Akka.Remote's own TLS between the nodes.");
}

var scheme = tls is null ? "akka.tcp" : "akka.ssl.tcp";
var addresses = (builder.Configuration["nodes"] ?? "127.0.0.1:4401,127.0.0.1:4402,127.0.0.1:4403").Split(',').Index()
    .ToDictionary(
        node => new ReplicaId(1, (ushort)(node.Index + 1)), node => Address.Parse($"{scheme}://shop@{node.Item}"));
var byCart = HashCodeMessageExtractor.Create(30, message => (message as CartCommand)?.Cart);

builder.Services.AddAkka("shop", akka =>
{
    akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLogger<PaxiLogger>())
        .WithRemoting(addresses[self].Host, addresses[self].Port)
        .WithClustering(new ClusterOptions
        {
            SeedNodes = [.. addresses.Values.Select(address => address.ToString())],
            Roles = isEmbedded ? [.. NodeRoles.Of(self)] : [],
            SplitBrainResolver = new KeepMajorityOption { Role = isEmbedded ? NodeRoles.Replica : null },
        })
        .AddHocon("akka.cluster.split-brain-resolver.stable-after = 10s", HoconAddMode.Prepend);
    if (isEmbedded)
    {
        akka.WithPaxi(new PaxiOptions
        {
            Self = self,
            Addresses = [.. addresses],
            Protocol = ProtocolList.Find("paxos"),
            Joins = builder.Configuration.GetValue<bool>("joins"),
            Settings = $"store.quota = {builder.Configuration["quota"] ?? "256m"}",
            Tls = tls,
        });
    }

    var sharding = new ShardOptions { StateStoreMode = StateStoreMode.DData };
    sharding.RememberEntities = builder.Configuration.GetValue<bool>("remember");
    sharding.RememberEntitiesStore = RememberEntitiesStore.Eventsourced;
    akka.WithPaxiPersistence()
        .WithShardRegion<Cart>("carts", id => Props.Create(() => new Cart(id)), byCart, sharding);
});
var health = builder.Services.AddPaxiClient().AddHealthChecks();
_ = isEmbedded ? health.AddPaxiReplica() : health.AddPaxi();

await using var app = builder.Build();
var timeout = TimeSpan.FromSeconds(15);
app.MapHealthChecks("/health");
app.MapPut("/carts/{cart}/{item}", (string cart, string item, IRequiredActor<Cart> carts) =>
    carts.ActorRef.Ask<ItemAdded>(new AddItem(cart, item), timeout));
app.MapGet("/carts/{cart}", (string cart, IRequiredActor<Cart> carts) =>
    carts.ActorRef.Ask<CartItems>(new GetItems(cart), timeout));
app.MapGet("/running", async (IRequiredActor<Cart> carts) =>
    (await carts.ActorRef.Ask<ShardRegionStats>(GetShardRegionStats.Instance, timeout)).Stats.Values.Sum());

app.MapGet("/events/{cart}", async (string cart, ActorSystem system) =>
{
    var events = await system.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier)
        .CurrentEventsByPersistenceId($"cart-{cart}", 0, long.MaxValue)
        .RunWith(Sink.Seq<EventEnvelope>(), system);
    return events.Select(envelope => new { envelope.SequenceNr, envelope.Event });
});

if (isEmbedded)
{
    app.MapPut("/banner/{text}", async (string text, IRequiredActor<PaxiClient> paxi) =>
    {
        var reply = await paxi.ActorRef.Ask<Reply>(new Set("banner", text), timeout);
        return reply.Outcome == Outcome.Done ? Results.Ok() : Results.Problem(reply.Error);
    });
    app.MapGet("/banner", async (IRequiredActor<PaxiClient> paxi) =>
    {
        var reply = await paxi.ActorRef.Ask<Reply>(new Get("banner"), timeout);
        return reply.Outcome == Outcome.Done ? Results.Text(reply.Text) : Results.Problem(reply.Error);
    });
}

app.Urls.Add(builder.Configuration["urls"] ?? $"http://127.0.0.1:{5400 + self.Node}");
await app.StartAsync();
if (isEmbedded && builder.Configuration.GetValue<bool>("bootstrap"))
{
    // Never do this at every start: without their disks, the nodes would create an empty store.
    await PaxiExtension.Get(app.Services.GetRequiredService<ActorSystem>())
        .BootstrapAsync(TimeSpan.FromMinutes(5), app.Lifetime.ApplicationStopping);
}

await app.WaitForShutdownAsync();
