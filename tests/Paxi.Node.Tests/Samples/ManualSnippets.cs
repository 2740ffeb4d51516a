using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Simple;
using Paxi.Actors.Store;
using Paxi.Protocols.Raft;
using Paxi.TestKit.Simulation;
using Xunit;
using ClusterOptions = Akka.Cluster.Hosting.ClusterOptions;

namespace Paxi.Node.Tests.Samples;

/// <summary>
/// The C# blocks of the manual that are part of no sample. They are compiled but not run, and
/// <c>ProgramTests</c> checks that the pages show the same code, and that it needs only public types.
/// </summary>
internal static class ManualSnippets
{
    public static void Register(WebApplicationBuilder builder)
    {
        builder.Services.AddPaxiClient("localhost:4111");
    }

    public static void Join(
        AkkaConfigurationBuilder akka,
        ReplicaId self,
        KeyValuePair<ReplicaId, Address>[] addresses,
        IProtocol protocol)
    {
        akka.WithPaxi(new PaxiOptions { Self = self, Joins = true, Addresses = addresses, Protocol = protocol });
    }

    public static async Task ScaleDownAsync(ActorSystem system)
    {
        await PaxiExtension.Get(system).RemoveVoterAsync(new ReplicaId(1, 5));
    }

    public static async Task UsePerObjectStoreAsync(IPaxiClient paxi)
    {
        await foreach (var entry in paxi.ScanAsync("jobs/"))  // Complete
        {
            Console.WriteLine($"{entry.Key} = {entry.Text}");
        }

        var page = await paxi.ScanPageAsync(new Scan(KeyRange.Prefix("jobs/")) { Mode = ReadMode.Any });  // Local
        var lastTen = await paxi.ScanPageAsync(new Scan(KeyRange.Prefix("jobs/")) { Descending = true, Limit = 10 });

        await foreach (var change in paxi.WatchAsync("services/"))
        {
            Console.WriteLine($"{change.Key} is {change.Entry?.Text ?? "absent"} at its revision {change.Revision}");
        }
    }

    public static async Task MergeSiblingsAsync(
        IPaxiClient client, Func<IReadOnlyList<ReadOnlyMemory<byte>?>, ReadOnlyMemory<byte>> merge)
    {
        var cart = await client.GetSiblingsAsync("cart");     // Values: the latest first, null for a deletion
        await client.SetAfterAsync("cart", merge(cart.Values), cart.Context);     // or DeleteAfterAsync
    }

    public static void Simulate()
    {
        var report = SimulationRun.Run(new MyProtocol(), new RunOptions { Seed = 7, Zones = 1, Nodes = 3 });
        Assert.True(report.Passed, report.Violation?.ToString() ?? report.Undecided);
    }

    internal sealed record MyState(bool Leads, long Term, long Commit, long Last);

    internal sealed class MyProtocol() : SimpleProtocol<RaftReplica>("mine")
    {
        public override IReadOnlyList<ReplicaInvariant> Invariants { get; } =
        [
            ReplicaInvariant.Exclusive<MyState>("one leader in a term", state => state.Leads ? state.Term : null),
            ReplicaInvariant.Always<MyState>(
                "commits are in the log", all => all.All(state => state.Commit <= state.Last)),
        ];
    }
}
