using System.Net.Sockets;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// Reports every failure to connect as an <see cref="HttpRequestException"/>. <see cref="SocketsHttpHandler"/> throws a
/// bare <see cref="SocketException"/> if the server resets a connection just after it was established, which a replica
/// does when it starts or dies.
/// </summary>
internal sealed class SocketFaultHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (SocketException fault)
        {
            throw new HttpRequestException(fault.Message, fault);
        }
    }
}
