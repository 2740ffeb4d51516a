using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Film;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.CommandLine;

/// <summary>
/// Implements <c>--film FILE</c>: reruns the first failed seed, or else the first seed, and writes an animated replay.
/// </summary>
internal static class FilmFile
{
    /// <param name="options">The options, in which <see cref="SimulateOptions.FilmFile"/> must be set.</param>
    /// <param name="protocol">The protocol of those options.</param>
    /// <param name="shortened">The first failure after shrinking; null if no seed failed.</param>
    /// <param name="output">Receives a line that names the recorded run.</param>
    /// <param name="error">Receives the error if the file cannot be written.</param>
    /// <returns>Whether the file was written.</returns>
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
            ReplacedFile.WriteText(options.FilmFile!, film.Html);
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
