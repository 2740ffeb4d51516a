using Akka;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.TestKit;

namespace Shop;

/// <summary>Akka.Streams and its probes.</summary>
public sealed class StreamTests : ShopSpec
{
    [Fact]
    public async Task A_stream_writes_in_parallel()
    {
        var replies = await Writes(20).RunWith(Sink.Seq<Outcome>(), Sys.Materializer());
        Assert.Equal(Enumerable.Repeat(Outcome.Done, 20), replies);
    }

    [Fact]
    public void A_sink_probe_gets_the_outcomes()
    {
        var sink = Writes(2).RunWith(this.SinkProbe<Outcome>(), Sys.Materializer());
        sink.Request(3).ExpectNext(Outcome.Done).ExpectNext(Outcome.Done).ExpectComplete();
    }

    [Fact]
    public async Task A_throttled_stream_meets_a_real_deadline()
    {
        var replies = await Source.From(Enumerable.Repeat(Write, 5))
            .Throttle(10, Seconds(1), 1, ThrottleMode.Shaping)
            .Ask<Reply>(Store, Seconds(3))
            .RunWith(Sink.Seq<Reply>(), Sys.Materializer())
            .WaitAsync(Generous);
        Assert.Equal(5, replies.Count);
    }

    private Source<Outcome, NotUsed> Writes(int count) => Source.From(Enumerable.Repeat(Write, count))
        .SelectAsync(4, write => Store.Ask<Reply>(write, Seconds(3)))
        .Select(reply => reply.Outcome);
}
