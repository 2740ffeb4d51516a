namespace Paxi.Actors.Configuration;

/// <summary>A line of a file cannot be read as text.</summary>
/// <param name="line">The line number, starting at 1.</param>
/// <param name="problem">What is wrong with it, and what helps.</param>
internal sealed class TextException(int line, string problem) : FormatException($"line {line}: {problem}")
{
    /// <summary>The line number, starting at 1.</summary>
    public int Line { get; } = line;

    /// <summary>The message without the line's number.</summary>
    public string Problem { get; } = problem;
}
