using System.Diagnostics;
using Paxi.Bench.Loads;
using Spectre.Console;

namespace Paxi.Bench.Runs;

/// <summary>Shows the progress of runs on standard error: a bar on a terminal, otherwise periodic lines.</summary>
internal sealed class RunProgress
{
    /// <summary>The approximate time to start and stop the replicas.</summary>
    private static readonly TimeSpan Overhead = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan LinePause = TimeSpan.FromSeconds(10);

    private readonly TextWriter _error;
    private readonly int _runs;
    private readonly TimeSpan _each;
    private readonly Lock _lock = new();
    private ProgressTask? _bar;
    private string _what = "";
    private string _phase = "";
    private int _run;
    private long _runStarted;
    private long? _loadStarted;
    private long _lastLine;

    private RunProgress(TextWriter error, int runs, TimeSpan each) => (_error, _runs, _each) = (error, runs, each);

    /// <summary>Shows the progress of <paramref name="work"/> while it runs.</summary>
    /// <param name="runs">The number of runs.</param>
    /// <param name="each">The duration of each run's load.</param>
    public static async Task<T> ShowAsync<T>(int runs, TimeSpan each, Func<RunProgress, Task<T>> work)
    {
        var progress = new RunProgress(Console.Error, runs, each);
        if (Console.IsErrorRedirected)
        {
            return await work(progress);
        }

        var console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) });
        return await console.Progress().AutoClear(true)
            .Columns(new SpinnerColumn(), new ProgressBarColumn { Width = 30 }, new PercentageColumn(), new TaskDescriptionColumn { Alignment = Justify.Left })
            .StartAsync(async context =>
            {
                progress._bar = context.AddTask("starting", maxValue: 1);
                return await work(progress);
            });
    }

    /// <summary>Creates an instance that prints lines to a writer, for tests.</summary>
    internal static RunProgress Lines(TextWriter writer, int runs, TimeSpan each) => new(writer, runs, each);

    /// <summary>Reports the start of the next run, under this label.</summary>
    public void Begin(string what)
    {
        lock (_lock)
        {
            _run++;
            (_what, _phase, _runStarted, _loadStarted) = (what, "", Stopwatch.GetTimestamp(), null);
            Show("starting", $"{what}: starting");
        }
    }

    public void Tick(LoadTick tick)
    {
        lock (_lock)
        {
            if (tick.Phase is LoadLoop.WarmUpPhase or LoadLoop.LoadPhase)
            {
                _loadStarted ??= Stopwatch.GetTimestamp();
            }

            if (tick.Total is { } total)
            {
                // The first operations are far slower than the rest, so they give no estimate of the time.
                Show(tick.Phase, $"{_what}: {tick.Phase}, {tick.Operations:N0} of {total:N0}", knowsTimeLeft: false);
                return;
            }

            var length = tick.Length is { } all ? $" of {all.TotalSeconds:0.#}" : "";
            Show(tick.Phase, $"{_what}: {tick.Phase} {tick.Elapsed.TotalSeconds:0}{length} s");
        }
    }

    /// <summary>Estimates the run's remaining time. During startup, that is at least the whole load.</summary>
    private TimeSpan LeftOfRun()
    {
        var (load, spent) = _loadStarted is { } started
            ? (_each, Stopwatch.GetElapsedTime(started))
            : (Overhead, Stopwatch.GetElapsedTime(_runStarted));
        var left = load > spent ? load - spent : TimeSpan.Zero;
        return _loadStarted is null ? left + _each : left;
    }

    private void Show(string phase, string text, bool knowsTimeLeft = true)
    {
        var left = LeftOfRun() + ((_each + Overhead) * (_runs - _run));
        var run = _runs > 1 ? $"run {_run} of {_runs}, " : "";
        var line = knowsTimeLeft ? $"{run}{text}, about {left.TotalSeconds:0} s left" : run + text;
        if (_bar is { } bar)
        {
            bar.Value = Math.Clamp(1 - (left / ((_each + Overhead) * _runs)), 0, 0.99);
            bar.Description = Markup.Escape(line);
        }
        else if (phase != _phase || Stopwatch.GetElapsedTime(_lastLine) >= LinePause)
        {
            _lastLine = Stopwatch.GetTimestamp();
            _error.WriteLine(line);
        }

        _phase = phase;
    }
}
