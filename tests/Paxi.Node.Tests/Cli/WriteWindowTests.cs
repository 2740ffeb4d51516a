using Paxi.Actors.Clients;
using Paxi.Node.Cli;
using Paxi.Node.Export;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class WriteWindowTests
{
    private const int Batch = WriteWindow.KeysPerBatch;

    private static readonly Task<Reply> s_done = Task.FromResult(new Reply { Outcome = Outcome.Done });

    [Fact]
    public async Task A_slow_write_delays_only_the_next_line_of_its_key()
    {
        var slow = new TaskCompletionSource<Reply>();
        ExportedKey[] file = [.. Keys(10 * Batch), new($"{Batch}", [2]), .. Keys(20 * Batch).Skip(10 * Batch)];
        var started = 0;
        var window = new WriteWindow(file.Length, batch =>
            batch.Select(_ => new StartedWrite(++started == Batch + 1 ? slow.Task : s_done)));

        var writing = window.WriteAsync(file);
        Assert.Equal(10 * Batch, started);

        slow.SetResult(await s_done);
        Assert.Null(await writing);
        Assert.Equal(file.Length, window.Done);
    }

    [Fact]
    public async Task A_failure_stops_the_file_and_a_write_in_flight_can_still_make_the_outcome_unknown()
    {
        var slow = new TaskCompletionSource<Reply>();
        var window = new WriteWindow(100 * Batch, batch => batch.Select(entry => new StartedWrite(
            entry.Key == $"{Batch}" ? slow.Task
            : entry.Key == $"{2 * Batch}" ? Task.FromResult(Replies.Failed("full"))
            : s_done)));

        var writing = window.WriteAsync(Keys(100 * Batch));
        Assert.False(writing.IsCompleted);

        slow.SetResult(Replies.Unknown("timed out"));
        Assert.Equal(Outcome.Unknown, (await writing)!.Outcome);
        Assert.Equal((3 * Batch) - 2, window.Done);
    }

    /// <summary>The cluster answers the first keys at once, and then no more.</summary>
    [Theory]
    [InlineData(100_000, 1, 4096)]
    [InlineData(100_000, 100_000, 84)]
    [InlineData(5120 + WriteWindow.FinalKeys + 1, 1, WriteWindow.FinalKeys)]
    public async Task The_window_is_bounded_and_narrows_at_the_end_of_the_file(int keys, int valueBytes, int limit)
    {
        const int Answered = 5120;
        var slow = new TaskCompletionSource<Reply>();
        var started = 0;
        var window = new WriteWindow(keys, batch =>
            batch.Select(_ => new StartedWrite(++started > Answered ? slow.Task : s_done)));

        var writing = window.WriteAsync(Keys(keys, valueBytes));
        Assert.InRange(started - Answered, 1, limit);

        slow.SetResult(Replies.Failed("full"));
        Assert.Equal(Outcome.Failed, (await writing)!.Outcome);
        Assert.Equal(Answered, window.Done);
    }

    private static IEnumerable<ExportedKey> Keys(int count, int valueBytes = 1)
    {
        var value = new byte[valueBytes];
        return Enumerable.Range(0, count).Select(number => new ExportedKey($"{number}", value));
    }
}
