using System.Net;
using Grpc.Core;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>A change of the leader by command, by etcd's API and by SIGTERM, while clients write.</summary>
public sealed class LeaderTransferTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(100);

    private long _writes;

    [Fact]
    public async Task No_write_fails_while_the_leader_is_moved_and_then_stopped()
    {
        string[] etcd = [.. FreePorts.Take(3).Select(static port => $"http://127.0.0.1:{port}")];
        await using var cluster = new ProcessCluster(3, "client.timeout = 100s\n"
            + string.Join('\n', etcd.Select(static (place, at) => $"etcd-address.\"1.{at + 1}\" = \"{place}\"")));
        await cluster.StartAllAsync();
        var settings = PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None);
        var first = await cluster.UntilLeaderAsync();
        var (second, third) = ((first + 1) % 3, (first + 2) % 3);
        await using var client = PaxiClient.Connect(settings, ReplicaId.Parse(cluster.Id(third)));
        using var http = new HttpClient { Timeout = Timeout };
        using var stop = new CancellationTokenSource();
        Task[] writers =
        [
            .. Enumerable.Range(0, 3).Select(writer => WriteAsync(
                async (before, value) => Assert.Equal(before, await client.SetAsync($"k{writer}", value)), stop.Token)),
            WriteAsync(async (_, value) =>
            {
                using var answer = await http.PutAsync(new Uri(cluster.Rest[first], "/r"), new StringContent(value));
                Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
            }, stop.Token),
        ];
        try
        {
            // On a busy machine a transfer may time out, or an election may undo it, so each one is repeated.
            await UntilWrittenAsync(cluster, writers);
            await cluster.UntilAsync("the command has moved the leader", async () =>
            {
                await using var paxi = PaxiProcess.Start(
                    "transfer-leader", cluster.Id(second), "--at", cluster.Rest[third].ToString());
                return await paxi.ExitStatusAsync(Timeout) == 0 && await cluster.UntilLeaderAsync() == second;
            });
            await UntilWrittenAsync(cluster, writers);
            await cluster.UntilAsync("MoveLeader has moved the leader", async () =>
                await MoveLeaderAsync(etcd[await cluster.UntilLeaderAsync()], cluster.Id(third)) == StatusCode.OK
                && await cluster.UntilLeaderAsync() == third);
            await UntilWrittenAsync(cluster, writers);

            cluster[third].SendTerminate();

            Assert.Equal(0, await cluster[third].ExitStatusAsync(Timeout));
            await UntilWrittenAsync(cluster, writers);
        }
        finally
        {
            await stop.CancelAsync();
        }

        await Task.WhenAll(writers);
    }

    private static async Task<StatusCode> MoveLeaderAsync(string endpoint, string target)
    {
        using var channel = Grpc.Net.Client.GrpcChannel.ForAddress(endpoint);
        try
        {
            await new Etcdserverpb.Maintenance.MaintenanceClient(channel)
                .MoveLeaderAsync(new Etcdserverpb.MoveLeaderRequest { TargetID = ReplicaId.Parse(target).Packed });
            return StatusCode.OK;
        }
        catch (RpcException error)
        {
            return error.StatusCode;
        }
    }

    /// <param name="write">Gets the previous value and the next one. It throws if the write fails.</param>
    private async Task WriteAsync(Func<string?, string, Task> write, CancellationToken stop)
    {
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            await write(number == 0 ? null : $"{number - 1}", $"{number}");
            Interlocked.Increment(ref _writes);
        }
    }

    /// <summary>Waits for more writes. A writer that has failed ends the wait, and the test reports it later.</summary>
    private Task UntilWrittenAsync(ProcessCluster cluster, Task[] writers)
    {
        var goal = Interlocked.Read(ref _writes) + 100;
        return cluster.UntilAsync("more writes succeed", () =>
            Task.FromResult(Interlocked.Read(ref _writes) >= goal || writers.Any(static writer => writer.IsCompleted)));
    }
}
