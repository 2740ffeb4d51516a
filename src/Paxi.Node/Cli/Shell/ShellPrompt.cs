namespace Paxi.Node.Cli;

/// <summary>Reads commands at the prompt, and asks for further lines while a command is incomplete.</summary>
/// <param name="style">Returns a prompt with its styles.</param>
internal sealed class ShellPrompt(LineEditor editor, ShellHistory history, Func<string, string> style)
{
    private const string First = "paxi> ";
    private const string Further = "> ";

    /// <inheritdoc cref="ShellWords.Read"/>
    public IReadOnlyList<string>? Read()
    {
        var (lines, line, place) = (0, "", 0);
        try
        {
            return new ShellWords(Next).Read();
        }
        finally
        {
            // The history holds single lines, and a line of a longer command is not a command.
            if (lines == 1 && !string.IsNullOrWhiteSpace(line))
            {
                history.Add(line[..^1]);
            }
        }

        int Next()
        {
            if (place == line.Length)
            {
                var isContinuation = lines++ > 0;
                var prompt = isContinuation ? Further : First;
                if (editor.Read(prompt, style(prompt), isContinuation) is not { } typed)
                {
                    return -1;
                }

                (line, place) = (typed + '\n', 0);
            }

            return line[place++];
        }
    }
}
