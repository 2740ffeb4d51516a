using System.Diagnostics;
using System.Globalization;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.CommandLine;

/// <summary>Implements <c>paxi simulate</c>: runs many seeds, one world per core, and reports the results.</summary>
internal static class SimulateCommand
{
    /// <summary>Every seed passed.</summary>
    public const int Good = 0;

    /// <summary>A property was broken.</summary>
    public const int Violation = 1;

    /// <summary>The options or the protocol's settings are wrong.</summary>
    public const int BadUsage = 2;

    /// <summary>No property was violated, but some seeds are undecided or a fault never occurred.</summary>
    public const int Undecided = 3;

    /// <summary>Runs the seeds.</summary>
    /// <param name="options">What to run.</param>
    /// <param name="find">Finds a protocol by name, or throws <see cref="ArgumentException"/>.</param>
    /// <param name="output">Receives the results.</param>
    /// <param name="error">Receives a one-line error if the options are invalid.</param>
    /// <param name="progress">Called after each seed, on the thread that ran it.</param>
    /// <param name="cancellation">Stops after the running seeds. The results so far are reported as undecided.</param>
    /// <returns>The exit status.</returns>
    public static int Run(
        SimulateOptions options,
        Func<string, IProtocol> find,
        TextWriter output,
        TextWriter error,
        IProgress<SimulateProgress>? progress = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(find);
        ArgumentNullException.ThrowIfNull(output);
        ArgumentNullException.ThrowIfNull(error);
        IProtocol protocol;
        try
        {
            protocol = find(options.Algorithm);
            var first = options.Run(options.Seeds.First);
            RunPlanner.CheckWorkload(protocol, first);
            GivenSettings.Check(protocol, first.Sizes, GivenSettings.Lines(first.Settings));
            NamedFaults.Check(protocol, first);
            using var probe = new SimulatedCluster(
                protocol, new ClusterOptions { ZoneSizes = first.Sizes, Settings = first.Settings });
        }
        catch (ArgumentException fault)
        {
            error.WriteLine(fault.Message.ReplaceLineEndings(" "));
            return BadUsage;
        }

        var started = Stopwatch.GetTimestamp();
        SimulateTally tally;
        try
        {
            tally = RunAll(options, protocol, progress, cancellation);
        }
        catch (InvalidOperationException fault)
            when (fault.InnerException is StepFileException or GivenSettingsException)
        {
            error.WriteLine(fault.InnerException.Message);
            return BadUsage;
        }

        var report = new SimulateReport(options, tally, Stopwatch.GetElapsedTime(started));
        RunReport? firstFailure = null;
        report.Write(output, protocol, failed =>
        {
            var shortened = RunShrinker.Shrink(protocol, failed, options.ShrinkTime);
            firstFailure ??= shortened;
            return shortened;
        });
        var lacksFilm = options.FilmFile is not null && !cancellation.IsCancellationRequested
            && !FilmFile.Write(options, protocol, firstFailure, output, error);
        if (options.Json)
        {
            output.WriteLine(report.Json());
        }

        return tally.Failed.Count > 0 ? Violation
            : lacksFilm ? BadUsage
            : tally.Passed == Count(options) && tally.NeverExercised().Count == 0 ? Good
            : Undecided;
    }

    internal static int Count(SimulateOptions options) => (int)(options.Seeds.Last - options.Seeds.First + 1);

    private static SimulateTally RunAll(
        SimulateOptions options, IProtocol protocol, IProgress<SimulateProgress>? progress,
        CancellationToken cancellation)
    {
        var count = Count(options);
        var tally = new SimulateTally(options.Seeds.First, count);
        var next = -1;
        Exception? fault = null;
        void Work()
        {
            try
            {
                while (!cancellation.IsCancellationRequested && Interlocked.Increment(ref next) is var index
                    && index < count)
                {
                    var done = tally.Add(StepFiles.Run(
                        protocol, options.Run(options.Seeds.First + (ulong)index), options.StepsDirectory));
                    progress?.Report(done);
                }
            }
            catch (Exception problem)
            {
                Volatile.Write(ref fault, problem);
            }
        }

        // Use dedicated threads, because a simulated world must stay on one thread.
        var threads = new Thread[Math.Min(
            count, options.Parallelism > 0 ? options.Parallelism : Environment.ProcessorCount)];
        for (var index = 0; index < threads.Length; index++)
        {
            threads[index] = new Thread(Work)
            {
                IsBackground = true,
                Name = string.Create(CultureInfo.InvariantCulture, $"world {index}"),
            };
            threads[index].Start();
        }

        foreach (var thread in threads)
        {
            thread.Join();
        }

        return fault is null
            ? tally
            : throw new InvalidOperationException($"a simulation could not run: {fault.Message}", fault);
    }
}
