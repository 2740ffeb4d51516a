using System.Buffers;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.Node.Http;

namespace Paxi.Node.HttpApi;

/// <summary>
/// Writes server-sent events. It waits for the reader after each <see cref="FlushBytes"/>, so a stalled reader stops
/// its watch, whose own buffer is bounded. The response begins with the first event.
/// </summary>
internal sealed class EventStream(HttpResponse response, Func<long> clock, CancellationToken cancellation)
{
    private const int FlushBytes = 32 << 10;

    private long _changedAt = clock();

    /// <summary>When the last change was written, or the stream was created. Thread-safe.</summary>
    public long ChangedAt => Volatile.Read(ref _changedAt);

    /// <summary>Sends an event without data.</summary>
    public async Task SendAsync(string name, string id)
    {
        await WriteAsync(name, id, static _ => { });
        await FlushAsync();
    }

    public async ValueTask WriteAsync(KeyChange change, string id)
    {
        await WriteAsync(change.Entry is null ? "delete" : "put", id, json =>
        {
            json.WriteKey("key", change.Key);
            json.WriteNumber("revision", change.Revision);
            if (change.Entry is { } entry)
            {
                EntryJson.WriteValue(json, entry.Value.Span);
            }

            if (change.HasGap)
            {
                json.WriteBoolean("gap", true);
            }
        });
        if (response.BodyWriter.UnflushedBytes >= FlushBytes)
        {
            await FlushAsync();
        }

        Volatile.Write(ref _changedAt, clock());
    }

    public async ValueTask FlushAsync() => await response.BodyWriter.FlushAsync(cancellation);

    /// <summary>Ends the response with the problem: as an event if it has begun, and otherwise as its status.</summary>
    public Task FailAsync(Problem problem) => response.HasStarted
        ? WriteAsync("error", id: null, problem.Write).AsTask()
        : problem.SendAsync(response.HttpContext);

    private async ValueTask WriteAsync(string name, string? id, Action<Utf8JsonWriter> writeData)
    {
        if (!response.HasStarted)
        {
            response.ContentType = "text/event-stream";

            // Otherwise nginx holds the events back.
            response.Headers["X-Accel-Buffering"] = "no";
            await response.StartAsync(cancellation);
        }

        var output = response.BodyWriter;
        Encoding.ASCII.GetBytes(id is null ? $"event: {name}\ndata: " : $"event: {name}\nid: {id}\ndata: ", output);
        JsonBody.Write(output, writeData);
        output.Write("\n"u8);
    }
}
