using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.Film;

/// <summary>
/// What <c>--film FILE</c> does: runs one seed again, the first that failed or else the first, and films it.
/// </summary>
internal static class FilmFile
{
    /// <param name="options">With a <see cref="SimulateOptions.FilmFile"/>.</param>
    /// <param name="protocol">Theirs.</param>
    /// <param name="shortened">The first failure as the report has shown it; null when no seed failed.</param>
    /// <param name="output">Is told which run it is.</param>
    /// <param name="error">Is told when the file cannot be written.</param>
    /// <returns>Whether it is written.</returns>
    public static bool Write(
        SimulateOptions options, IProtocol protocol, RunReport? shortened, TextWriter output, TextWriter error)
    {
        var run = shortened?.Options ?? options.Run(options.Seeds.First);
        var which = shortened is { Options.Plan: not null }
            ? FormattableString.Invariant(
                $", shortened to {shortened.Operations} operations and {shortened.Plan.Events.Length} faults")
            : "";
        var film = FilmPage.OfRun(protocol, run, options.Reproduce(run.Seed) + which);
        try
        {
            File.WriteAllText(options.FilmFile!, film.Html);
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or ArgumentException)
        {
            error.WriteLine($"--film must be a file that can be written; {problem.Message.ReplaceLineEndings(" ")}");
            return false;
        }

        output.WriteLine(FormattableString.Invariant($"film of seed {run.Seed}{which}: {options.FilmFile}"));
        return true;
    }
}
