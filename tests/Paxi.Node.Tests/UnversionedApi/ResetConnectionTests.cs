using System.Net;
using System.Net.Sockets;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

public sealed class ResetConnectionTests
{
    [Fact]
    public async Task A_reset_just_after_connecting_is_a_failed_request()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var handler = new SocketsHttpHandler();
        using var http = RestClient.Create(handler, AccessRules.Off, null);
        var connect = handler.ConnectCallback!;
        handler.ConnectCallback = async (context, cancellation) =>
        {
            var stream = (NetworkStream)await connect(context, cancellation);
            (await listener.AcceptSocketAsync(cancellation)).Close(timeout: 0);
            Assert.True(stream.Socket.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead));
            return stream;
        };

        var fault = await Assert.ThrowsAsync<HttpRequestException>(
            () => http.GetAsync(new Uri($"http://{listener.LocalEndpoint}/health")));
        Assert.IsType<SocketException>(fault.GetBaseException());
    }
}
