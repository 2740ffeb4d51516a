using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddAkka("app", akka => akka.WithPaxiClient(builder.Configuration["at"] ?? "localhost:4111"));
using var host = builder.Build();
await host.StartAsync();

var paxi = host.Services.GetRequiredService<IRequiredActor<PaxiClient>>().ActorRef;
var written = await paxi.Ask<Reply>(new Set("greeting", "hello"));
Console.WriteLine(written);
var read = await paxi.Ask<Reply>(new Get("greeting"));
Console.WriteLine(read.Outcome == Outcome.Done ? read.Text : read.Error);
await host.StopAsync();
