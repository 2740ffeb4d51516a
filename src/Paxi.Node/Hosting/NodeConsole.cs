using Microsoft.Extensions.Logging;
using Paxi.Actors;
using Paxi.Actors.Hosting;

namespace Paxi.Node.Hosting;

/// <summary>
/// Receives a node's messages for the operator, as plain lines. Thread-safe. An implementation may be slow or throw
/// without harming the node; see <see cref="QueuedConsole"/>.
/// </summary>
internal abstract class NodeConsole
{
    /// <summary>The lowest level that it shows.</summary>
    internal virtual LogLevel Level => LogLevel.Information;

    /// <summary>Writes an informational line to standard output.</summary>
    public abstract void Line(string text);

    /// <summary>Writes an important line, such as the ready message. A terminal may emphasize it.</summary>
    public virtual void Highlight(string text) => Line(text);

    /// <summary>Writes an example command for the user to type.</summary>
    public virtual void Example(string text) => Line(text);

    /// <summary>Writes an error or a warning to standard error.</summary>
    public abstract void Error(string text);

    /// <summary>Standard output and standard error of this process.</summary>
    public static NodeConsole OfProcess() => new StandardConsole();

    internal void Warning(string text) => Write(LogLine.Now(LineKind.Warning, LogLine.WarningLabel + text));

    internal void Warning(ReplicaId replica, string text) =>
        Write(LogLine.Now(LineKind.Warning, $"{replica} {LogLine.WarningLabel}{text}"));

    internal StartLog ForStart() => new(Line, Warning) { Highlight = Highlight };

    /// <summary>Passes on only the text. A console that shows times and levels overrides this.</summary>
    internal virtual void Write(LogLine line)
    {
        Action<string> log = line.Kind switch
        {
            LineKind.Highlight => Highlight,
            LineKind.Example => Example,
            LineKind.Warning or LineKind.Error => Error,
            _ => Line,
        };
        log(line.Text);
    }

    private sealed class StandardConsole : NodeConsole
    {
        public override void Line(string text) => Console.Out.WriteLine(text);

        public override void Error(string text) => Console.Error.WriteLine(text);
    }
}
