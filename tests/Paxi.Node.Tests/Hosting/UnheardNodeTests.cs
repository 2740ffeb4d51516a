using Paxi.Node.Hosting;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Replicas whose console takes nothing start, lead, serve and end as any others.</summary>
public sealed class UnheardNodeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "processes")]
    public async Task A_replica_serves_although_its_console_fails_or_blocks(bool standsStill)
    {
        await using var cluster = new TestCluster(3, "journal = memory");
        using var console = new DeafConsole(standsStill);
        using var stop = new CancellationTokenSource();
        var run = NodeHost.RunUpAsync(cluster.Settings, console, stop.Token);
        await cluster.UntilAsync("it serves", async () =>
        {
            try
            {
                return await cluster.GetAsync(1, "health") == "ok\n";
            }
            catch (Exception fault) when (Polling.IsRequestFailure(fault))
            {
                return false;
            }
        });

        Assert.Equal("", await cluster.PutAsync(1, "42", "hello"));
        Assert.Equal("hello", await cluster.GetAsync(3, "42"));
        await stop.CancelAsync();
        Assert.Equal(0, await run.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.True(console.Lines > 0);
    }

    [Fact]
    public async Task What_the_output_does_not_take_in_time_is_counted()
    {
        var recorded = new RecordingConsole();
        using (var console = new DeafConsole(standsStill: true, recorded))
        {
            var queue = new QueuedConsole(console);
            for (var line = 0; line < 2000; line++)
            {
                queue.Line($"line {line}");
            }

            console.Dispose();
            await queue.DisposeAsync();
        }

        Assert.Equal("line 0", recorded.Lines[0]);
        var missing = Assert.Single(recorded.Lines, static line => line.StartsWith('!'));
        Assert.Equal(
            $"! {2001 - recorded.Lines.Count} log lines were dropped because the output was too slow", missing);
    }

    /// <summary>Throws at each line, as a full disk does, or keeps whoever says one until it is disposed of, as a pipe
    /// that nobody reads.</summary>
    private sealed class DeafConsole(bool standsStill, RecordingConsole? then = null) : NodeConsole, IDisposable
    {
        private readonly ManualResetEventSlim _heard = new();
        private int _lines;

        public int Lines => _lines;

        public override void Line(string text)
        {
            Take();
            then?.Line(text);
        }

        public override void Error(string text)
        {
            Take();
            then?.Error(text);
        }

        public void Dispose() => _heard.Set();

        private void Take()
        {
            Interlocked.Increment(ref _lines);
            if (!standsStill)
            {
                throw new IOException("No space left on device");
            }

            _heard.Wait();
        }
    }
}
