using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.HttpCommon;
using Paxi.Node.VersionedApi;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>The routes without a web server, on a client whose commands the test sees and answers.</summary>
internal sealed class InterceptedApi(Func<Command, CancellationToken, Task<Reply>> send, bool hasTotalOrder = true)
    : IDisposable
{
    public ConcurrentQueue<Command> Sent { get; } = new();

    public StoreClient Store => field ??= new StoreClient(RecordAsync, TimeProvider.System);

    /// <returns>The status and the outcome, separated by a space.</returns>
    public async Task<string> SendAsync(
        string method, string path, Caller? caller = null, CancellationToken aborted = default)
    {
        var context = new DefaultHttpContext { Request = { Method = method } };
        var api = new ApiEndpoint(Store, hasTotalOrder, ReadMode.Log, static () => 1, new(new(1, 1)), default);
        context.RequestAborted = aborted;
        Assert.True(RestPath.TryParse($"/v1/{path}", out var parsed));
        await api.HandleAsync(context, parsed, caller, guard: null);
        return $"{context.Response.StatusCode} {context.Response.Headers["Outcome"]}".TrimEnd();
    }

    public void Dispose() => Store.Close();

    private Task<Reply> RecordAsync(Command command, CancellationToken cancellation)
    {
        Sent.Enqueue(command);
        return send(command, cancellation);
    }
}
