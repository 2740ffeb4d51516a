using System.Collections.Immutable;
using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The choice between the answers to <c>--at</c> when the first address leads to an old machine.</summary>
public sealed class AddressListTests
{
    [Theory]
    [InlineData(5, 1, 200, "1.2")]
    [InlineData(5, 3, 503, "1.2")]
    [InlineData(5, 1, 503, "1.1")]
    [InlineData(6, 3, 200, "1.1")]
    public async Task A_ready_or_newer_replica_of_the_same_cluster_is_preferred(
        ulong cluster, long epoch, int health, string chosen)
    {
        var firstAsked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var old = await StartAsync(1, cluster: 5, epoch: 1, () =>
        {
            firstAsked.TrySetResult();
            return Task.FromResult(503);
        });
        await using var other = await StartAsync(2, cluster, epoch, async () =>
        {
            await firstAsked.Task;
            return health;
        });

        var (info, _, _, _) = await AtOption
            .Choose($"{old.Urls.Single()},{other.Urls.Single()}", null, null, TimeSpan.FromSeconds(100))!
            .AskAsClientAsync(CancellationToken.None);

        Assert.Equal(chosen, info.From.ToString());
    }

    private static async Task<WebApplication> StartAsync(ushort node, ulong cluster, long epoch, Func<Task<int>> health)
    {
        var id = new ReplicaId(1, node);
        var info = new ClusterInfo(
            id, id, cluster, new Epoch(epoch, [id]),
            [new ReplicaAddress(id, new Address("akka.tcp", "paxi", "127.0.0.1", 1), null)],
            ImmutableSortedDictionary<string, string>.Empty);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var server = builder.Build();
        server.Run(async context =>
        {
            context.Response.StatusCode = context.Request.Path == "/health" ? await health() : 200;
            await context.Response.WriteAsync(info.ToJson());
        });
        await server.StartAsync();
        return server;
    }
}
