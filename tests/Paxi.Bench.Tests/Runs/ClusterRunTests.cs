using Paxi.Actors.Configuration;
using Paxi.Bench.Loads;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Xunit;

namespace Paxi.Bench.Tests.Runs;

[Trait("Category", "medium")]
public sealed class ClusterRunTests
{
    [Fact]
    public async Task Cancelling_the_run_does_not_wait_for_unreachable_replicas()
    {
        using var directory = new TemporaryDirectory(null);
        var settings = ClusterFile.Load(ClusterFile.Write(directory.Path, 1, 1, servesRest: true), SettingsOverrides.None);
        var progress = RunProgress.Lines(TextWriter.Null, 1, TimeSpan.Zero);
        using var interrupt = new CancellationTokenSource(TimeSpan.FromMilliseconds(500));
        var load = new ClusterRun(settings, new AccessSpec(), new LoadSpec()).LoadAsync(progress, null, interrupt.Token);
        // A command by itself would be unknown after 10 s.
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => load.WaitAsync(TimeSpan.FromSeconds(6)));
    }
}
