using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

/// <summary>
/// Writes server-sent events. It waits for the reader after each <see cref="FlushBytes"/>, so a stalled reader stops
/// its watch, whose own buffer is bounded. The response begins with the first event or comment.
/// </summary>
internal sealed class EventStream(HttpResponse response, Func<long> clock, CancellationToken cancellation)
{
    public const string LastIdHeader = "Last-Event-ID";

    private const int FlushBytes = ConnectionMemory.UncountedBytes;

    /// <summary>The longest encoding of one character is an escaped surrogate pair.</summary>
    private const int MaxCharacterBytes = 12;

    private const string MediaType = "text/event-stream";

    public static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(2);

    private long _changedAt = clock();
    private long _keptAliveAt = clock();
    private bool _isInEvent;

    /// <summary>Null if the events count against no budget.</summary>
    public EventMemory? Memory { get; init; }

    /// <summary>The ID of the reader's last event, on this or an earlier connection, or null.</summary>
    public string? LastId { get; private set; } = response.HttpContext.Request.Headers[LastIdHeader];

    /// <summary>When the last change was written, or the stream was created. Thread-safe.</summary>
    public long ChangedAt => Volatile.Read(ref _changedAt);

    /// <summary>Sends an event that has no key.</summary>
    public async Task SendAsync(string name, string id, bool isStale = false)
    {
        await WriteAsync(name, id, json => EntryJson.WriteStale(json, isStale));
        await response.BodyWriter.FlushAsync(cancellation);

        // A watch that has waited for memory sends reset or ready before its batch, so it must keep that memory.
        if (name is "reset" or "ready")
        {
            Memory?.ReleaseIfUsed();
        }
        else
        {
            Memory?.Release();
        }
    }

    /// <summary>Sends a comment if one is due, so that a proxy or reader does not time out.</summary>
    public async Task KeepAliveAsync()
    {
        if (clock() - _keptAliveAt >= MaxSilence.Ticks)
        {
            _keptAliveAt = clock();
            await StartAsync();

            // A blank line after it would clear the reader's position.
            response.BodyWriter.Write(": listing\n"u8);
            await FlushAsync(keepsMemory: true);
        }
    }

    /// <summary>Encodes the value in slices, so that the connection never has a copy of all of it.</summary>
    public async ValueTask WriteAsync(KeyChange change, string id)
    {
        await BeginEventAsync(change.Entry is null ? "delete" : "put", id);
        var (output, value) = (response.BodyWriter, change.Entry?.Value ?? default);
        var isText = Utf8.IsValid(value.Span);
        WriteUpToValue(change, isText);
        if (change.Entry is not null)
        {
            output.Write("\""u8);
            while (!value.IsEmpty)
            {
                await FlushIfFullAsync();
                value = value[WriteSlice(value.Span, isText)..];
            }

            output.Write("\""u8);
        }

        output.Write(change.HasGap ? ",\"gap\":true}\n"u8 : "}\n"u8);
        EndEvent();
        await FlushIfFullAsync();
        Volatile.Write(ref _changedAt, clock());
    }

    /// <summary>Ends a batch, and by default releases its memory.</summary>
    public async ValueTask FlushAsync(bool keepsMemory = false)
    {
        await response.BodyWriter.FlushAsync(cancellation);
        if (!keepsMemory)
        {
            Memory?.Release();
        }
    }

    /// <summary>
    /// Ends the response with the problem, as an event or as its status. An <c>EventSource</c> never reconnects after
    /// a status other than 200, so a caller that asks for events gets every temporary failure as an event.
    /// </summary>
    public Task FailAsync(Problem problem)
    {
        if (_isInEvent)
        {
            // The blank line of another event would make the reader accept the truncated one and its ID.
            response.HttpContext.Abort();
            return Task.CompletedTask;
        }

        if (!response.HasStarted && problem.Kind == FailureKind.Overloaded)
        {
            response.Headers.Connection = "close";
        }

        // By the HTML standard, a first event without an ID clears the reader's position.
        return response.HasStarted || (problem.Status == StatusCodes.Status503ServiceUnavailable && AcceptsEvents())
            ? WriteAsync("error", LastId, problem.Write).AsTask()
            : problem.SendAsync(response.HttpContext);
    }

    private bool AcceptsEvents() => response.HttpContext.Request.GetTypedHeaders().Accept.Any(static type =>
        type.Quality != 0 && type.MediaType.Equals(MediaType, StringComparison.OrdinalIgnoreCase));

    private async ValueTask WriteAsync(string name, string? id, Action<Utf8JsonWriter> writeData)
    {
        await BeginEventAsync(name, id);
        JsonBody.Write(response.BodyWriter, writeData);
        EndEvent();
    }

    private async ValueTask StartAsync()
    {
        if (!response.HasStarted)
        {
            response.ContentType = MediaType;

            // Otherwise nginx holds the events back.
            response.Headers["X-Accel-Buffering"] = "no";

            // An error is sent after the watch has been cancelled.
            await response.StartAsync(CancellationToken.None);
        }
    }

    private async ValueTask BeginEventAsync(string name, string? id)
    {
        await StartAsync();
        (_isInEvent, LastId) = (true, id);
        Encoding.ASCII.GetBytes(
            id is null ? $"event: {name}\ndata: " : $"event: {name}\nid: {id}\ndata: ", response.BodyWriter);
    }

    private void EndEvent()
    {
        response.BodyWriter.Write("\n"u8);
        _isInEvent = false;
    }

    private void WriteUpToValue(KeyChange change, bool isText)
    {
        using var json = new Utf8JsonWriter(response.BodyWriter, JsonBody.Options);
        json.WriteStartObject();
        json.WriteKey("key", change.Key);
        json.WriteNumber("revision", MissingRevisions.Mark(change.Revision));
        if (change.Entry is not null)
        {
            json.WritePropertyName(isText ? EntryJson.Text : EntryJson.Binary);
        }
    }

    /// <summary>Fills one buffer of the connection, and returns how many bytes of the value that took.</summary>
    private int WriteSlice(ReadOnlySpan<byte> value, bool isText)
    {
        var buffer = response.BodyWriter.GetSpan(MaxCharacterBytes);
        var slice = value[..Math.Min(value.Length, buffer.Length)];
        if (isText && JsonBody.Options.Encoder!.FindFirstCharacterToEncodeUtf8(slice) < 0)
        {
            // The search is vectorized, whereas the encoder handles one character at a time.
            slice.CopyTo(buffer);
            response.BodyWriter.Advance(slice.Length);
            return slice.Length;
        }

        var isLast = slice.Length == value.Length;
        _ = isText
            ? JsonBody.Options.Encoder!.EncodeUtf8(slice, buffer, out var consumed, out var written, isLast)
            : Base64.EncodeToUtf8(slice, buffer, out consumed, out written, isLast);
        response.BodyWriter.Advance(written);
        return consumed;
    }

    private async ValueTask FlushIfFullAsync()
    {
        if (response.BodyWriter.UnflushedBytes >= FlushBytes)
        {
            await response.BodyWriter.FlushAsync(cancellation);
        }
    }
}
