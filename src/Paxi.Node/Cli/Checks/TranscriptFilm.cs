using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Node.Common;
using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Film;
using Paxi.TestKit.Transcripts;

namespace Paxi.Node.Cli;

/// <summary><c>paxi simulate --transcript FILE --film FILE</c>.</summary>
internal static class TranscriptFilm
{
    private const int MaxTranscriptBytes = 4 << 20;

    /// <exception cref="UsageException">A file cannot be read or written, or a line is invalid.</exception>
    public static async Task<int> RunAsync(
        CliContext context, string transcript, string path, bool isJson, CancellationToken cancellation)
    {
        var bytes = (await Files.ReadAsync(transcript, "--transcript", MaxTranscriptBytes, cancellation)).ToArray();
        if (Files.AreSame(transcript, path))
        {
            throw new UsageException(
                $"--film and --transcript must be different files; this would overwrite {transcript}");
        }

        FilmPage film;
        try
        {
            film = await Files.LoadAsync(
                () => FilmPage.OfTranscript(TextFile.Decode(bytes), KnownProtocols.Find), cancellation);
        }
        catch (Exception problem) when (problem is TranscriptException or TextException)
        {
            throw new UsageException($"{transcript}, {problem.Message.ReplaceLineEndings(" ")}");
        }

        await Files.WriteAsync(
            path, Encoding.UTF8.GetBytes(film.Html), FileReaders.PreviousOrDefault, "--film", cancellation);
        if (isJson)
        {
            JsonLine.Print(context.Out, json =>
            {
                json.WriteString("transcript", transcript);
                json.WriteString("film", path);
                json.WriteString("failure", film.Failure);
            });
        }
        else
        {
            context.Out.WriteLine(
                $"{(film.Failure is { } failure ? $"FAILED: {failure}\n" : "")}film of {transcript}: {path}");
        }

        return film.Failure is null ? SimulateCommand.Good : SimulateCommand.Violation;
    }
}
