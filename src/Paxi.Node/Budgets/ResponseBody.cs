using Microsoft.AspNetCore.Http;

namespace Paxi.Node.Budgets;

/// <summary>
/// Sends the body of a response within the memory budget. A large body is copied, and sent after its route has
/// returned. A slow reader then keeps only that copy in memory, and not the request or the results of a whole batch.
/// </summary>
internal static class ResponseBody
{
    /// <param name="withoutRoom">
    /// Answers instead if there is no room. A request that has had an effect needs it, because the default is 503.
    /// </param>
    public static Task SendAsync(
        HttpContext context, ReadOnlyMemory<byte> body, Func<HttpContext, Task>? withoutRoom = null)
    {
        var (memory, isResult) = (ConnectionMemory.Of(context), context.Response.StatusCode == StatusCodes.Status200OK);
        context.Response.ContentLength = body.Length;
        if (isResult || context.Response.StatusCode == StatusCodes.Status404NotFound)
        {
            memory?.RecordResult(body.Length);
        }

        if (body.IsEmpty || HttpMethods.IsHead(context.Request.Method))
        {
            return Task.CompletedTask;
        }

        if (memory is null || !isResult || body.Length <= ConnectionMemory.UncountedBytes)
        {
            return context.Response.Body.WriteAsync(body, context.RequestAborted).AsTask();
        }

        context.Features.Set(new Deferred(body.ToArray(), withoutRoom));
        return Task.CompletedTask;
    }

    /// <summary>Sends the large body that the route has left, if there is one.</summary>
    /// <exception cref="OverloadedException">There is no room.</exception>
    public static async Task CompleteAsync(HttpContext context)
    {
        if (context.Features.Get<Deferred>() is not var (body, withoutRoom))
        {
            return;
        }

        context.Features.Set<Deferred>(null);
        using var room = await ConnectionMemory.Of(context)!.ReserveResponseAsync(body.Length, context.RequestAborted);
        await (room is not null
            ? WriteSlicesAsync(context, body)
            : withoutRoom?.Invoke(context) ?? throw new OverloadedException("large responses"));
    }

    /// <summary>Kestrel copies all that it is given, so this waits for the reader after each slice.</summary>
    public static async Task WriteSlicesAsync(HttpContext context, ReadOnlyMemory<byte> body)
    {
        for (var at = 0; at < body.Length; at += ConnectionMemory.UncountedBytes)
        {
            var slice = body.Slice(at, Math.Min(ConnectionMemory.UncountedBytes, body.Length - at));
            await context.Response.Body.WriteAsync(slice, context.RequestAborted);
        }
    }

    private sealed record Deferred(byte[] Body, Func<HttpContext, Task>? WithoutRoom);
}
