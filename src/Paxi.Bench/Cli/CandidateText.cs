using System.CommandLine;
using System.CommandLine.Parsing;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>The parts of a candidate of <c>compare</c> or <c>wan</c>.</summary>
/// <param name="Name">Null if the text gives none.</param>
internal sealed record CandidateText(string Text, string? Name, string Algorithm, ParseResult Options)
{
    private const char SavedMark = '@';

    /// <param name="addOptions">Adds the options that a candidate may have.</param>
    /// <exception cref="UsageException">An option is invalid, or the file cannot be read.</exception>
    public static CandidateText Parse(string text, Action<Command> addOptions)
    {
        // The command-line parser treats a misspelled option as a candidate.
        if (text.StartsWith('-'))
        {
            throw new UsageException($"unknown option or argument '{text}'");
        }

        if (text.StartsWith(SavedMark))
        {
            text = ReadSaved(text[1..]);
        }

        var (head, rest) = Cut(text, ':');
        var (name, algorithm) = head.Contains('=', StringComparison.Ordinal) ? Cut(head, '=') : ((string?)null, head);
        var command = new Command("candidate");
        addOptions(command);
        // The parser groups words only by double quotes, but single quotes are easier inside the shell's double ones.
        var quoted = rest.Contains('"', StringComparison.Ordinal) ? rest : rest.Replace('\'', '"');
        var parsed = command.Parse([.. CommandLineParser.SplitCommandLine(quoted)]);
        if (parsed.Errors.Count > 0)
        {
            throw new UsageException($"'{text}': {parsed.Errors[0].Message.ReplaceLineEndings(" ")}");
        }

        return new CandidateText(text, name, algorithm.Trim(), parsed);
    }

    /// <summary>Returns the validated algorithm. Load the candidate's own <c>--protocol</c> file first.</summary>
    /// <exception cref="UsageException">There is no such algorithm.</exception>
    public string KnownAlgorithm()
    {
        var known = KnownProtocols.All.Select(static protocol => protocol.Name).ToArray();
        return known.Contains(Algorithm) ? Algorithm : throw new UsageException(
            $"'{Text}' does not name a known algorithm; expected ALGORITHM, ALGORITHM:OPTIONS, "
            + $"NAME=ALGORITHM:OPTIONS or @FILE. The algorithms are {string.Join(", ", known)}");
    }

    private static (string Head, string Tail) Cut(string text, char at) =>
        text.IndexOf(at, StringComparison.Ordinal) is >= 0 and var index
            ? (text[..index], text[(index + 1)..])
            : (text, "");

    private static string ReadSaved(string path)
    {
        try
        {
            return File.ReadAllText(path).ReplaceLineEndings(" ").Trim();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"@{path} cannot be read: {fault.Message}");
        }
    }
}
