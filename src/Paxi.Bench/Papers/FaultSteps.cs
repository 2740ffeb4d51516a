using Paxi.Bench.Wan;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Measures the commit latency in Virginia during faults, with nine replicas in California, Ohio and Virginia.
/// Operations stall only until a failure is detected.
/// </summary>
internal static class FaultSteps
{
    private const string Source = $"{PaperSources.WPaxos}, fig. 15";
    private const int KeysEach = 20;
    private const int Virginia = 2;
    private static readonly PaperChart s_chart = new("Median latency in Virginia (ms) over the time when operations begin (s)")
    {
        IsLogarithmic = true,
        Note = "After one third of the run, a replica in Virginia fails, all of Ohio fails, "
            + "or the partition begins. After two thirds, a second replica in Virginia fails, and the partition heals. "
            + "The peaks are operations that wait until a failure is detected.",
    };

    /// <summary>The unmeasured time after a fault, for failure detection and retried requests.</summary>
    private static readonly TimeSpan s_settle = TimeSpan.FromSeconds(4);

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var step = TimeSpan.FromSeconds(scale.Choose(8, 10));
        var results = RunAll(
        [
            Settings(scale, 0, step, WanFault.Crash(step, null, "3.2"), WanFault.Crash(2 * step, null, "3.3")),
            Settings(scale, 1, step, WanFault.Crash(step, null, "2.1", "2.2", "2.3")),
            Settings(scale, 1, step, WanFault.Partition(step, 2 * step, "1.1", "1.2", "1.3", "2.3")),
        ], cancellation);
        var nodes = new Course("fz = 0, replicas", results[0], step);
        var zone = new Course("fz = 1, Ohio", results[1], step);
        var partition = new Course("fz = 1, cut off", results[2], step);
        var allUp = new Step(nodes, 0, "fz = 0, all up", 0);
        Step[] steps =
        [
            allUp,
            new(nodes, 1, "fz = 0, one replica of Virginia dies: no effect", 0),
            new(nodes, 2, "fz = 0, two replicas of Virginia are dead: increase for Ohio's votes", 11, allUp),
            new(zone, 0, "fz = 1, all up", 11),
            new(zone, 1, "fz = 1, Ohio dies: California's votes", 60),
            new(partition, 1, "fz = 1, all of California and one of Ohio cut off: no effect", 11),
        ];
        return new PaperFindings(
        [
            .. steps.Select(static item => item.Row),
            new(PaperSources.Own, "operations lost or refused in all three", "", 0, results.Sum(static result =>
                result.Samples.Count(WanOutcome.Failed) + result.Samples.Count(WanOutcome.Unknown)), 0),
        ],
        [
            .. new[] { nodes, zone, partition }.Select(static course => course.Measured),
            .. steps.Select(static item => item.Expected),
        ]);
    }

    /// <summary>Virginia's keys are owned by its one replica that never crashes.</summary>
    private static WanSettings Settings(PaperScale scale, int fz, TimeSpan step, params WanFault[] faults)
    {
        var matrix = RegionMatrix.Composite.Take("C", "O", "V");
        return OfWPaxos(scale, WanWorkload.Local(matrix.Regions.Count, 1, Keys(KeysEach)), fz, "grid.fn = 1", matrix) with
        {
            Preload = [.. Enumerable.Range(0, matrix.Regions.Count).Select(region => new WanPreload(region, region * KeysEach, KeysEach, Node: 1))],
            Clients = scale.Choose(1, 3),
            Length = 3 * step,
            Faults = faults,
        };
    }

    /// <summary>One of the three experiments.</summary>
    private sealed record Course(string Name, WanResult Result, TimeSpan Step)
    {
        public PaperCurve Measured
        {
            get
            {
                var seconds = Enumerable.Range(0, (int)Result.Settings.Length.TotalSeconds);
                return new PaperCurve(s_chart, Name, [.. seconds.Select(second => (second + 0.5, Result.Samples.Percentile(50, Virginia, TimeSpan.FromSeconds(second), TimeSpan.FromSeconds(second + 1))))]);
            }
        }
    }

    /// <param name="Commit">The latency that the paper reports, in ms; 0 for a commit within the region.</param>
    /// <param name="Baseline">If set, the paper reports the increase over the latency of that step.</param>
    private sealed record Step(Course Course, int Index, string What, double Commit, Step? Baseline = null)
    {
        private TimeSpan Begin => (Index * Course.Step) + s_settle;

        private TimeSpan End => (Index + 1) * Course.Step;

        /// <summary>
        /// The round trips of the client and of the votes. With a client at each replica, most requests take a third
        /// one to the owner.
        /// </summary>
        private double WithinRegion => (Course.Result.Settings.Clients > 1 ? 3 : 2) * Local;

        private double Median => Course.Result.Samples.Percentile(50, Virginia, Begin, End);

        private double Offset => Baseline?.Median ?? 0;

        public PaperRow Row => Commit > 0
            ? Published(Source, $"V: median, {What}", "ms", Commit, Median - Offset)
            : new(PaperSources.Own, $"V: median, {What}", "ms", WithinRegion, Median, LocalTolerance);

        public PaperCurve Expected => new(s_chart, Course.Name,
            [(Begin.TotalSeconds, Offset + Row.Expected), (End.TotalSeconds, Offset + Row.Expected)], IsExpected: true);
    }
}
