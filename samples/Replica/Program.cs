using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Protocols;

var builder = Host.CreateApplicationBuilder(args);
var self = new ReplicaId(1, builder.Configuration.GetValue<ushort>("node", 1));
var firstPort = builder.Configuration.GetValue("first-port", 4301);
var addresses = Enumerable.Range(0, 3).ToDictionary(
    index => new ReplicaId(1, (ushort)(index + 1)),
    index => new Address("akka.tcp", "shop", "127.0.0.1", firstPort + index));

builder.Services.AddAkka("shop", akka => akka
    .WithRemoting("127.0.0.1", addresses[self].Port)
    .WithPaxi(new PaxiOptions
    {
        Self = self,
        Addresses = [.. addresses],
        Protocol = ProtocolList.Find("paxos"),
    }));

using var host = builder.Build();
await host.StartAsync();
var paxi = PaxiExtension.Get(host.Services.GetRequiredService<ActorSystem>());
var stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
try
{
    if (builder.Configuration.GetValue<bool>("bootstrap"))
    {
        // Never do this at every start: without their disks, the nodes would create an empty store.
        await paxi.BootstrapAsync(TimeSpan.FromMinutes(5), stopping);
    }

    await paxi.WhenReadyAsync(stopping);
    var swap = await paxi.Client.CompareAndSetAsync("first", expected: null, $"{self}", stopping);
    Console.WriteLine($"the first was {swap.Previous ?? $"{self}"}");
}
catch (Exception fault) when (fault is PaxiException or TimeoutException or OperationCanceledException)
{
    Console.WriteLine(fault.Message);
}

await host.WaitForShutdownAsync();
