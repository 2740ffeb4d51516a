using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.StoreRuns;

[Trait("Category", "swarm")]
public sealed class KeyWatchRunTests
{
    private static readonly RunOptions s_small =
        new() { Workload = WorkloadKind.Store, Zones = 2, Nodes = 3, Operations = 300, Clients = 2 };

    public enum WatchBug
    {
        ReversesPages,
        HidesGaps,
        DropsWhatTheScanFinds,
        DropsDeletes,
        IgnoresDeletesInARescan,
    }

    [Fact]
    public void Watches_of_keys_keep_their_promises_under_the_swarm()
    {
        var coverage = new Coverage();
        foreach (var report in Runs(null).Take(3))
        {
            Assert.True(report.Passed, $"seed {report.Options.Seed}: {report.Violation}{report.Undecided}");
            coverage.Add(report.Coverage);
        }

        string[] exercised =
        [
            "changes of keys watched", "watches of keys that resumed", "gaps in watches of keys",
            "watches of keys after a partition", "watches of keys after a restart",
        ];
        Assert.All(exercised, what => Assert.True(coverage[what] > 0, what));
    }

    [Fact]
    public void A_gap_excuses_only_the_revisions_that_existed_when_it_was_reported()
    {
        var check = new KeyWatchCheck(HistoryOf(new Set("k", default), new Delete("k")));
        check.Received(watcher: 0, new KeyChange("k", 3, null, null));
        Assert.False(check.MayHaveMissed(0, "k", revision: 5));
        check.GapCovers(0, "k", revision: 5);
        Assert.Equal((true, false), (check.MayHaveMissed(0, "k", revision: 5), check.MayHaveMissed(0, "k", 7)));
    }

    [Fact]
    public void An_erased_delete_covers_its_own_revision_and_no_later_one()
    {
        var history = HistoryOf(new Set("k", default), new Set("k", default), new Delete("k"));
        history.Erase("k");
        var check = new KeyWatchCheck(history);

        check.Received(watcher: 0, new KeyChange("k", 3, null, null) { HasGap = true });

        Assert.Equal((true, false), (check.MayHaveMissed(0, "k", revision: 4), check.MayHaveMissed(0, "k", 5)));
    }

    [Theory]
    [InlineData(WatchBug.ReversesPages)]
    [InlineData(WatchBug.HidesGaps)]
    [InlineData(WatchBug.DropsWhatTheScanFinds)]
    [InlineData(WatchBug.DropsDeletes)]
    [InlineData(WatchBug.IgnoresDeletesInARescan)]
    public void A_planted_bug_is_found(WatchBug bug)
    {
        foreach (var report in Runs(bug).Where(static report => !report.Passed))
        {
            if (report.Violation!.Check == KeyWatchCheck.Title)
            {
                return;
            }

            // The check of revisions sees each event first, and may end the run. The bug must be the cause.
            var control = SimulationRun.Run(ProtocolList.Find("wpaxos"), s_small with { Seed = report.Options.Seed });
            Assert.True(control.Passed, $"seed {report.Options.Seed} fails without the bug: {control.Violation}");
        }

        Assert.Fail("the check of watches has not found the bug");
    }

    private static IEnumerable<RunReport> Runs(WatchBug? bug) => Enumerable.Range(1, 10).Select(seed =>
        SimulationRun.Run(ProtocolList.Find("wpaxos"), s_small with
        {
            Seed = (ulong)seed,
            DistortWatch = (command, batch) => batch with { Changes = [.. Distort(bug, command, batch.Changes)] },
            MisreadWatch = result => Misread(bug, result),
        }));

    private static StoreResult Misread(WatchBug? bug, StoreResult result) => (bug, result) switch
    {
        (WatchBug.IgnoresDeletesInARescan, KeyPage page) =>
            page with { Keys = [.. page.Keys.Where(static key => key.Entry is not { Version: 0 })] },
        (WatchBug.IgnoresDeletesInARescan, ScanResult { Entries: [] } found) => found with { Revision = 0 },
        _ => result,
    };

    private static IEnumerable<KeyChange> Distort(
        WatchBug? bug, StoreCommand command, IEnumerable<KeyChange> changes) =>
        bug switch
        {
            WatchBug.ReversesPages => changes.Reverse(),
            WatchBug.HidesGaps => changes.Select(static change => change with { HasGap = false }),
            WatchBug.DropsWhatTheScanFinds when command is not ReadChanges => [],
            WatchBug.DropsDeletes => changes.Where(static change => change.Entry is not null),
            _ => changes,
        };

    private static KeyHistory HistoryOf(params Command[] commands)
    {
        var history = new KeyHistory(["k"]);
        foreach (var command in commands)
        {
            var body = new WireWriter();
            KeyValueCodec.Write(command, body);
            history.Execute(StoreBodies.Keyed(body.WrittenSpan));
        }

        return history;
    }
}
