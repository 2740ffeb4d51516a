using System.Globalization;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace Paxi.Node.Hosting;

/// <summary>
/// A console that never blocks: lines go through a bounded queue to a dedicated thread. Actors log while they handle
/// messages, and standard output may be a full disk or a stalled pipe. That must not keep a replica from leading,
/// serving, starting or stopping.
/// </summary>
internal sealed class QueuedConsole : NodeConsole, IAsyncDisposable
{
    /// <summary>Together with the length limit of a line, this bounds the queue to 8 MB.</summary>
    private const int MaxLines = 512;

    private const int MaxLength = 8192;

    /// <summary>How long disposal waits for the queued lines to be written.</summary>
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(1);

    private readonly Channel<LogLine> _lines =
        Channel.CreateBounded<LogLine>(new BoundedChannelOptions(MaxLines) { SingleReader = true });

    private readonly NodeConsole _console;
    private readonly Task _writing;
    private long _dropped;

    /// <param name="console">Receives the lines in order. If it throws, the line is dropped.</param>
    public QueuedConsole(NodeConsole console)
    {
        _console = console;
        _writing = Task.Factory.StartNew(
            Drain, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    internal override LogLevel Level => _console.Level;

    public override void Line(string text) => Write(LogLine.Now(LineKind.News, text));

    public override void Highlight(string text) => Write(LogLine.Now(LineKind.Highlight, text));

    public override void Example(string text) => Write(LogLine.Now(LineKind.Example, text));

    public override void Error(string text) => Write(LogLine.Now(LineKind.Error, text));

    public async ValueTask DisposeAsync()
    {
        _lines.Writer.TryComplete();
        try
        {
            await _writing.WaitAsync(FlushTimeout);
        }
        catch (TimeoutException)
        {
            // The output is blocked. Its thread ends with the process.
        }
    }

    internal override void Write(LogLine line)
    {
        var truncated = line.Text.Length <= MaxLength
            ? line
            : line with { Text = string.Concat(line.Text.AsSpan(0, MaxLength), "…") };
        if (!_lines.Writer.TryWrite(truncated))
        {
            Interlocked.Increment(ref _dropped);
        }
    }

    private void Drain()
    {
        while (_lines.Reader.WaitToReadAsync().AsTask().GetAwaiter().GetResult())
        {
            while (_lines.Reader.TryRead(out var line))
            {
                WriteToConsole(line);
                if (Interlocked.Exchange(ref _dropped, 0) is > 0 and var dropped)
                {
                    WriteToConsole(LogLine.Now(LineKind.Warning, string.Create(
                        CultureInfo.InvariantCulture,
                        $"{dropped} log lines were dropped because the output was too slow")));
                }
            }
        }
    }

    private void WriteToConsole(LogLine line)
    {
        try
        {
            _console.Write(line);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // A custom console may throw anything, and there is nowhere else to report it.
        }
    }
}
