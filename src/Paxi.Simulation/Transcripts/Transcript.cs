using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Transcripts;

/// <summary>
/// Runs scenario files and compares their output with the recorded one. With <c>PAXI_TRANSCRIPTS=write</c> in the
/// environment, the files are regenerated instead. Never edit the outputs by hand.
/// </summary>
internal static class Transcript
{
    private const string Variable = "PAXI_TRANSCRIPTS";

    /// <summary>Runs all commands of a transcript.</summary>
    /// <returns>The transcript with the actual outputs.</returns>
    /// <exception cref="TranscriptException">A line that is not understood.</exception>
    public static string Run(string text, Func<string, IProtocol> find)
    {
        var file = TranscriptFile.Parse(text);
        var steps = new List<TranscriptStep>(file.Steps.Count);
        using var interpreter = new TranscriptInterpreter(find);
        foreach (var step in file.Steps)
        {
            try
            {
                steps.Add(step with { Output = interpreter.Execute(step.Command) });
            }
            catch (Exception fault) when (fault is ArgumentException or FormatException)
            {
                throw new TranscriptException(step.Line, fault.Message);
            }
        }

        return (file with { Steps = steps }).ToString();
    }

    /// <summary>
    /// Runs the file. Returns null if every output matches or was regenerated, and otherwise a description of the
    /// difference.
    /// </summary>
    /// <exception cref="TextException">It is not valid text.</exception>
    public static string? Check(string path, Func<string, IProtocol> find)
    {
        var expected = TranscriptFile.Trimmed(TextFile.Read(path));
        var actual = TranscriptFile.Trimmed(Run(expected, find));
        if (actual == expected)
        {
            return null;
        }

        if (Environment.GetEnvironmentVariable(Variable) == "write")
        {
            ReplacedFile.WriteText(path, actual);
            return null;
        }

        return Difference(path, expected, actual);
    }

    private static string Difference(string path, string expected, string actual)
    {
        var (left, right) = (expected.Split('\n'), actual.Split('\n'));
        var line = 0;
        while (line < left.Length && line < right.Length && left[line] == right[line])
        {
            line++;
        }

        var text = new StringBuilder();
        text.Append(
            System.Globalization.CultureInfo.InvariantCulture,
            $"{path} differs from line {line + 1} on ({Variable}=write regenerates it):\n");
        foreach (var old in left.Skip(line).Take(12))
        {
            text.Append("- ").Append(old).Append('\n');
        }

        foreach (var now in right.Skip(line).Take(12))
        {
            text.Append("+ ").Append(now).Append('\n');
        }

        return text.ToString();
    }
}
