using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Store;
using Paxi.Node.HttpApi;
using Xunit;

namespace Paxi.Node.Tests.HttpApi;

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
}
