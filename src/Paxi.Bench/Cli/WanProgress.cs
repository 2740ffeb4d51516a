using System.Diagnostics;
using System.Globalization;
using Spectre.Console;

namespace Paxi.Bench.Cli;

/// <summary>Shows a simulation's progress on standard error: a bar on a terminal, otherwise periodic lines.</summary>
internal static class WanProgress
{
    /// <summary>Shows the progress of <paramref name="run"/> while it runs.</summary>
    public static async Task<T> ShowAsync<T>(Func<IProgress<double>, T> run)
    {
        if (Console.IsErrorRedirected)
        {
            return run(new Lines(Console.Error, TimeSpan.FromSeconds(10)));
        }

        var console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) });
        return await console.Progress().AutoClear(true).Columns(new SpinnerColumn(), new ProgressBarColumn { Width = 30 }, new PercentageColumn(), new RemainingTimeColumn())
            .StartAsync(context =>
            {
                var bar = context.AddTask("virtual time", maxValue: 1);
                return Task.FromResult(run(new Bar(bar)));
            });
    }

    /// <summary>Updates the bar synchronously, on the simulation's thread.</summary>
    private sealed class Bar(ProgressTask bar) : IProgress<double>
    {
        public void Report(double value) => bar.Value = value;
    }

    /// <param name="pause">The minimum time between two lines.</param>
    internal sealed class Lines(TextWriter error, TimeSpan pause) : IProgress<double>
    {
        private readonly long _started = Stopwatch.GetTimestamp();
        private TimeSpan _next;

        public void Report(double value)
        {
            var elapsed = Stopwatch.GetElapsedTime(_started);
            if (elapsed < _next)
            {
                return;
            }

            _next = elapsed + pause;
            var left = value > 0 ? string.Create(CultureInfo.InvariantCulture, $", about {elapsed.TotalSeconds * (1 - value) / value:0} s left") : "";
            error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"virtual time: {value:P0} done{left}"));
        }
    }
}
