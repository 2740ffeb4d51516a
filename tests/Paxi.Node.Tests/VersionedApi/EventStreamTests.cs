using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Store;
using Paxi.Node.HttpCommon;
using Paxi.Node.VersionedApi;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

public sealed class EventStreamTests
{
    [Fact]
    public async Task A_stalled_reader_stops_the_writer_within_a_batch()
    {
        using var stop = new CancellationTokenSource();
        var response = new DefaultHttpContext().Response;
        response.Body = new Pipe().Writer.AsStream();
        var events = new EventStream(response, static () => 0, stop.Token);
        var change = new KeyChange("k", 2, new StoreEntry("k", new byte[1000], 2, 2, 1, 0), null);

        var blocked = Enumerable.Range(0, 100).Select(_ => events.WriteAsync(change, "id").AsTask())
            .FirstOrDefault(static write => !write.IsCompleted);

        Assert.NotNull(blocked);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => blocked);
    }

    [Fact]
    public async Task A_stalled_reader_has_one_slice_of_a_large_value_and_no_error_completes_that_event()
    {
        using var stop = new CancellationTokenSource();
        var (pipe, response) = (new Pipe(new(pauseWriterThreshold: 1, resumeWriterThreshold: 1)), NewResponse());
        response.Body = pipe.Writer.AsStream();
        var events = new EventStream(response, static () => 0, stop.Token);

        var writing = events.WriteAsync(Put(new byte[1 << 20]), "id").AsTask();

        Assert.InRange(response.BodyWriter.UnflushedBytes, 1, 32 << 10);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writing);
        var written = response.BodyWriter.UnflushedBytes;
        await events.FailAsync(Problem.Of(503, "stopping"));
        Assert.Equal(written, response.BodyWriter.UnflushedBytes);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("a\"\\\n\r\u0001é€😀\u2028", false)]
    [InlineData("€", false)]
    [InlineData("abcde", true)]
    public async Task The_slices_of_a_value_form_the_same_json_as_in_a_list(string part, bool isBinary)
    {
        var text = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat(part, 9001)));
        var (change, response) = (Put(isBinary ? [.. text, 0xff] : text), NewResponse());
        var expected = new ArrayBufferWriter<byte>();
        JsonBody.Write(expected, json => EntryJson.Write(json, change.Entry!));

        await new EventStream(response, static () => 0, default).WriteAsync(change, "7");

        Assert.Equal(
            $"event: put\nid: 7\ndata: {Encoding.UTF8.GetString(expected.WrittenSpan)}\n", await TextOfAsync(response));
    }

    [Theory]
    [InlineData("text/event-stream", 503, 200)]
    [InlineData("application/json, Text/Event-Stream;q=0.5", 503, 200)]
    [InlineData("text/event-stream;q=0", 503, 503)]
    [InlineData("*/*", 503, 503)]
    [InlineData("text/event-stream", 501, 501)]
    public async Task Only_a_temporary_failure_becomes_the_first_event(string accept, int failure, int status)
    {
        var response = NewResponse();
        response.HttpContext.Request.Headers.Accept = accept;

        await new EventStream(response, static () => 0, new(canceled: true)).FailAsync(Problem.Of(failure, "why"));

        Assert.Equal(status, response.StatusCode);
        Assert.StartsWith(status == 200 ? "event: error\ndata: {" : "{", await TextOfAsync(response));
    }

    [Theory]
    [InlineData(null, "earlier")]
    [InlineData("later", "later")]
    public async Task An_error_repeats_the_position_of_the_reader(string? sent, string expected)
    {
        var response = NewResponse();
        response.HttpContext.Request.Headers.Accept = "text/event-stream";
        response.HttpContext.Request.Headers[WatchRoute.Header] = "earlier";
        var events = new EventStream(response, static () => 0, default);
        await (sent is null ? Task.CompletedTask : events.SendAsync("ready", sent));

        await events.FailAsync(Problem.Of(503, "stopping"));

        Assert.Contains($"event: error\nid: {expected}\n", await TextOfAsync(response));
    }

    private static KeyChange Put(byte[] value) => new("k", 2, new StoreEntry("k", value, 2, 2, 1, 0), null);

    private static HttpResponse NewResponse() =>
        new DefaultHttpContext { Response = { Body = new MemoryStream() } }.Response;

    private static async Task<string> TextOfAsync(HttpResponse response)
    {
        await response.BodyWriter.FlushAsync();
        return Encoding.UTF8.GetString(((MemoryStream)response.Body).ToArray());
    }
}
