using Microsoft.Extensions.Logging;
using Paxi.Actors;

namespace Paxi.Node.Hosting;

/// <summary>
/// Where a node says what a person needs to know: plain lines. Thread-safe. It may be slow, or throw, without harm to the node: see <see cref="QueuedConsole"/>.
/// </summary>
public abstract class NodeConsole
{
    /// <summary>The lowest level that it shows.</summary>
    internal virtual LogLevel Level => LogLevel.Information;

    /// <summary>News, on standard output.</summary>
    public abstract void Line(string text);

    /// <summary>The news that was waited for. A terminal may show it so.</summary>
    public virtual void Highlight(string text) => Line(text);

    /// <summary>A line to type.</summary>
    public virtual void Example(string text) => Line(text);

    /// <summary>What went wrong, on standard error.</summary>
    public abstract void Error(string text);

    /// <summary>Standard output and standard error of this process.</summary>
    public static NodeConsole OfProcess() => new StandardConsole();

    internal void Warning(string text) => Write(LogLine.Now(LineKind.Warning, LogLine.WarningLabel + text));

    internal void Warning(ReplicaId replica, string text) =>
        Write(LogLine.Now(LineKind.Warning, $"{replica} {LogLine.WarningLabel}{text}"));

    /// <summary>For a console that shows times and levels; any other gets the text.</summary>
    internal virtual void Write(LogLine line)
    {
        Action<string> say = line.Kind switch
        {
            LineKind.Highlight => Highlight,
            LineKind.Example => Example,
            LineKind.Warning or LineKind.Error => Error,
            _ => Line,
        };
        say(line.Text);
    }

    private sealed class StandardConsole : NodeConsole
    {
        public override void Line(string text) => Console.Out.WriteLine(text);

        public override void Error(string text) => Console.Error.WriteLine(text);
    }
}
