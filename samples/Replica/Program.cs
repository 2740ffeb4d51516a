using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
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
    .WithPaxi(new PaxiOptions { Self = self, Addresses = [.. addresses], Protocol = ProtocolList.Find("paxos") }));

using var host = builder.Build();
await host.StartAsync();
var paxi = PaxiExtension.Get(host.Services.GetRequiredService<ActorSystem>());
await paxi.WhenReadyAsync(host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
var swap = await paxi.Client.CompareAndSetAsync("first", expected: null, $"{self}");
Console.WriteLine($"the first was {swap.Previous ?? $"{self}"}");
await host.WaitForShutdownAsync();
