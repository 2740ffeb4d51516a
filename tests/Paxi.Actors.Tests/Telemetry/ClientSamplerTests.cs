using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Telemetry;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Telemetry;

public sealed class ClientSamplerTests
{
    private const ulong Session = 7;

    private readonly Clock _clock = new();
    private readonly ClientSampler _sampler;

    public ClientSamplerTests() => _sampler = new ClientSampler(_clock);

    [Fact]
    public void All_are_counted_and_one_in_10_ms_is_timed_from_its_first_arrival()
    {
        Take(1, at: 0);
        Take(2, at: 5);
        Take(3, at: 10);
        Take(1, at: 20);
        Answer(at: 30, 2, 3);
        Answer(at: 100, 1);

        var report = _sampler.Report();

        Assert.Equal((3, 2), (report.Answered, report.Timed));
        Assert.Equal([20.0, 100.0], report.Latencies.Select(static latency => latency.TotalMilliseconds));
    }

    [Fact]
    public void It_keeps_a_bounded_number_and_the_longest_wait_of_an_outage()
    {
        var sequences = Enumerable.Range(0, 500).Select(static sequence => (long)sequence).ToArray();
        Array.ForEach(sequences, sequence => Take(sequence, at: 10 * sequence));
        Answer(at: 5000, sequences);

        var report = _sampler.Report();

        Assert.Equal((500, ClientSampler.MaxSamples), (report.Answered, report.Timed));
        Assert.Equal(TimeSpan.FromSeconds(5), report.Latencies.Max());
    }

    [Fact]
    public void It_ends_ten_seconds_after_the_last_question()
    {
        _clock.MonotonicClock = TimeSpan.FromSeconds(60);
        _sampler.Report();

        Assert.True(Take(1, at: 70_000));
        Assert.False(Take(2, at: 70_001));
    }

    private bool Take(long sequence, long at)
    {
        _clock.MonotonicClock = TimeSpan.FromMilliseconds(at);
        return _sampler.TrySample(BatchWriter.Block(Session, 0, [(sequence, new byte[] { 1 })]));
    }

    private void Answer(long at, params long[] sequences)
    {
        _clock.MonotonicClock = TimeSpan.FromMilliseconds(at);
        var results = new WireWriter();
        foreach (var sequence in sequences)
        {
            results.VarInt(sequence);
            results.Byte(0);
            results.Bytes([]);
        }

        _sampler.Answer(new ClientReplies(Session, new ReplicaId(1, 1), 0, Ballot.Zero, 0, sequences.Length, results.ToArray()));
    }

    private sealed class Clock : ITimeProvider
    {
        public DateTimeOffset Now => DateTimeOffset.UnixEpoch + MonotonicClock;

        public TimeSpan MonotonicClock { get; set; }

        public TimeSpan HighResMonotonicClock => MonotonicClock;
    }
}
