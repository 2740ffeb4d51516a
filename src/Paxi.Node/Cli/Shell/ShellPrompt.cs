namespace Paxi.Node.Cli;

/// <summary>Reads commands at the prompt, and asks for further lines while a command is incomplete.</summary>
/// <param name="style">Returns a prompt with its styles.</param>
internal sealed class ShellPrompt(LineEditor editor, ShellHistory history, Func<string, string> style)
{
    private const string First = "paxi> ";
    private const string Further = "> ";
    private const string Ignored = "ignored until Ctrl-C> ";

    /// <summary>Whether the user has ended the last command with Ctrl-C or Ctrl-D.</summary>
    private bool _wasAbandoned;

    /// <summary>
    /// Ignores the lines after a refused command. They may belong to it, as the body of a pasted condition does, and
    /// only the user knows when all of them have arrived.
    /// </summary>
    public void IgnoreRest()
    {
        while (!_wasAbandoned)
        {
            _wasAbandoned = editor.Read(Ignored, style(Ignored), isContinuation: true) is null;
        }
    }

    /// <inheritdoc cref="ShellWords.Read"/>
    public IReadOnlyList<string>? Read()
    {
        var (lines, line, place) = (0, "", 0);
        _wasAbandoned = false;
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
                    _wasAbandoned = true;
                    return -1;
                }

                (line, place) = (typed + '\n', 0);
            }

            return line[place++];
        }
    }
}
