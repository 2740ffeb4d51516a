using System.Net;
using System.Net.Sockets;
using Paxi.Node.WebServer;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

public sealed class ConnectionDrainTests(RestFixture fixture) : IClassFixture<RestFixture>
{
    [Fact]
    public async Task A_stopping_server_announces_the_end_of_a_busy_connection()
    {
        var server = await fixture.StartAsync(new ConnectionDrain(Timeout.InfiniteTimeSpan));
        var address = new Uri(server.Urls.Single());
        using var http = new HttpClient();
        Assert.False(await IsLastResponseAsync());

        var stopping = server.StopAsync();
        while (await IsListeningAsync(address.Port))
        {
            await Task.Yield();
        }

        // The client cannot connect again, so each of these requests uses the first connection.
        while (!await IsLastResponseAsync())
        {
            Assert.False(stopping.IsCompleted);
        }

        await stopping;

        async Task<bool> IsLastResponseAsync()
        {
            using var response = await http.GetAsync(new Uri(address, "/k"));
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            return response.Headers.ConnectionClose == true;
        }
    }

    private static async Task<bool> IsListeningAsync(int port)
    {
        using var socket = new TcpClient();
        return await Record.ExceptionAsync(() => socket.ConnectAsync(IPAddress.Loopback, port)) is null;
    }
}
