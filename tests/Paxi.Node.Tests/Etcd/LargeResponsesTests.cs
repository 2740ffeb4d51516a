using Microsoft.AspNetCore.Http;
using Paxi.Node.Etcd;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

public sealed class LargeResponsesTests
{
    [Fact]
    public async Task Unsent_responses_are_limited_by_their_size_and_a_cancelled_wait_keeps_nothing()
    {
        var (responses, unsent) = (new LargeResponses(), new List<LargeResponses.Reservation>());
        using var call = new EtcdCall(new DefaultHttpContext(), null!);
        foreach (var (mebibytes, expected) in ((int, int)[])[(12, 11), (64, 4), (12, 11)])
        {
            using var giveUp = new CancellationTokenSource();
            Task<LargeResponses.Reservation> next;
            while ((next = responses.EnterAsync(call, giveUp.Token)).IsCompleted && unsent.Count <= expected)
            {
                unsent.Add(await next);
                unsent[^1].ShrinkTo(mebibytes << 20);
            }

            Assert.Equal(expected, unsent.Count);
            await giveUp.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
            unsent.ForEach(static place => place.Dispose());
            unsent.Clear();
        }
    }
}
