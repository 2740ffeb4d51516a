// Against `paxi up --algorithm paxos --zones 1 --nodes 3`:  dotnet run -- --ConnectionStrings:paxi=localhost:4111
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Medallion.Threading;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Caching;
using Paxi.Configuration;
using Paxi.Coordination;
using Paxi.DistributedLock;

var builder = Host.CreateApplicationBuilder(args);
builder.Configuration.AddPaxi(prefix: "shop");

builder.Services.AddPaxiClient();
builder.Services.AddPaxiCache(options => options.Prefix = "shop-cache/");

builder.Services.AddSingleton<IDistributedLockProvider>(
    services => new PaxiDistributedLockProvider(services.GetRequiredService<IPaxiClient>()));

var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
var billing = Props.Create(() => new Billing(started));

var lease = new PaxiLeaseOption { HeartbeatTimeout = TimeSpan.FromSeconds(60) };
builder.Services.AddAkka("shop", akka => akka
    .WithRemoting("127.0.0.1", 0)
    .WithPaxiLease(lease)
    .WithClustering(new ClusterOptions { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease } })
    .WithSingleton<Billing>("billing", billing, new ClusterSingletonOptions { LeaseImplementation = lease }));

using var host = builder.Build();
await host.StartAsync();
var cluster = Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
cluster.Join(cluster.SelfAddress);
await started.Task.WaitAsync(TimeSpan.FromMinutes(1));

var reloaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
using var listening = ((IConfiguration)builder.Configuration).GetReloadToken().RegisterChangeCallback(_ => reloaded.SetResult(), null);
await host.Services.GetRequiredService<IPaxiClient>().SetAsync("shop/Mail/Host", $"mail-{Guid.NewGuid():N}");
await reloaded.Task.WaitAsync(TimeSpan.FromMinutes(1));

var cache = host.Services.GetRequiredService<IDistributedCache>();
var locks = host.Services.GetRequiredService<IDistributedLockProvider>();

await using (var handle = await locks.AcquireLockAsync("invoices/2031", TimeSpan.FromSeconds(30)))
{
    var fence = ((PaxiDistributedLockHandle)handle).Fence;
    await WriteInvoicesAsync(fence, handle.HandleLostToken);
}

Console.WriteLine(await cache.GetStringAsync("invoices"));
await host.StopAsync();

Task WriteInvoicesAsync(long fence, CancellationToken lost) => cache.SetStringAsync(
    "invoices",
    $"sent by {builder.Configuration["Mail:Host"]} under fence {fence}",
    new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(20) },
    lost);

internal sealed class Billing(TaskCompletionSource started) : ReceiveActor
{
    protected override void PreStart() => started.TrySetResult();
}
