using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
using Paxi.Actors.Hosting;
using Paxi.Protocols;

var builder = Host.CreateApplicationBuilder(args);
var zone = builder.Configuration.GetValue<ushort>("zone", 1);
string[] seeds = ["akka.tcp://shop@127.0.0.1:4401", "akka.tcp://shop@127.0.0.1:4402", "akka.tcp://shop@127.0.0.1:4403"];
builder.Services.AddAkka("shop", akka => akka
    .WithRemoting("127.0.0.1", 4400 + zone)
    .WithClustering(new ClusterOptions { SeedNodes = seeds })
    .WithPaxi(new PaxiOptions
    {
        Self = new ReplicaId(zone, 1),
        Protocol = ProtocolList.Find("wpaxos"),
    }));

using var host = builder.Build();
await host.StartAsync();
if (builder.Configuration.GetValue<bool>("bootstrap"))
{
    // Never do this at every start: without their disks, the nodes would create an empty store.
    await PaxiExtension.Get(host.Services.GetRequiredService<ActorSystem>()).BootstrapAsync();
}

await host.WaitForShutdownAsync();
