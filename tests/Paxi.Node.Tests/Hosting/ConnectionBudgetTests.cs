using System.Net;
using System.Net.Sockets;
using Paxi.Actors.Clients;
using Paxi.Actors.Remoting;
using Paxi.Node.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class ConnectionBudgetTests : IDisposable
{
    private readonly List<TcpClient> _leaked = [];

    public void Dispose() => CloseLeaked();

    [Theory]
    [InlineData(1024, 1, 224, true)]
    [InlineData(1024, 9, 64, true)]
    [InlineData(4096, 1, 2912, false)]
    [InlineData(4096, 3, 2465, false)]
    [InlineData(65536, 1, 64256, false)]
    public void Clients_get_what_the_reserve_leaves(int openFiles, int replicas, int clients, bool warns)
    {
        var budget = new ConnectionBudget(openFiles, replicas);
        Assert.Equal((clients, warns), (budget.MaxClients, OpenFileLimit.WarningFor(budget) is not null));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Leaked_connections_exclude_further_clients_but_no_replica()
    {
        var (budget, etcd) = (new ConnectionBudget(openFiles: 1024, replicas: 3), FreePorts.Take(1)[0]);
        await using var cluster = new TestCluster(
            3, $"algorithm = paxos, etcd-address.\"1.1\" = \"http://127.0.0.1:{etcd}\"")
        {
            Budget = budget,
        };
        await cluster.StartAsync(1);
        Assert.Equal(48, await LeakAsync(cluster.Settings.Replicas[0].Rest!.Port));
        Assert.Equal(16, await LeakAsync(etcd));

        await cluster.StartAsync(2, 3);
        await cluster.UntilLedAsync();
        await using (var client = PaxiClient.Connect(cluster.Settings))
        {
            await cluster.UntilAsync("the client is refused", async () =>
            {
                Assert.False(await ReadsAsync(client));
                return cluster.Console.ToString().Contains("(remote): too many client", StringComparison.Ordinal);
            });
            CloseLeaked();
            await cluster.UntilAsync("the client is served", () => ReadsAsync(client));
        }

        await cluster.UntilAsync("the whole budget is free", () =>
        {
            using IDisposable? first = budget.NewPort().TryTake(32), second = budget.NewPort().TryTake(32);
            return Task.FromResult(first is not null && second is not null);
        });
        await cluster.PutAsync(1, "key", "value");
    }

    private static async Task<bool> ReadsAsync(PaxiClient client) =>
        (await client.SendAsync(new Get("key") { Timeout = TimeSpan.FromMilliseconds(500) })).Outcome == Outcome.Done;

    /// <returns>How many of 100 connections were served.</returns>
    private async Task<int> LeakAsync(int port)
    {
        var served = 0;
        for (var attempt = 0; attempt < 100; attempt++)
        {
            var connection = new TcpClient();
            _leaked.Add(connection);
            try
            {
                await connection.ConnectAsync(IPAddress.Loopback, port);
                await connection.Client.SendAsync("GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"u8.ToArray());
                served += await connection.Client.ReceiveAsync(new byte[1]);
            }
            catch (SocketException)
            {
                // The node has reset the connection.
            }
        }

        return served;
    }

    private void CloseLeaked() => _leaked.ForEach(static connection => connection.Dispose());
}
