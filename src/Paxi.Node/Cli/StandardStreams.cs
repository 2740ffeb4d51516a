using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Node.Cli;

/// <summary>Opens the standard streams of this process, any of which may have been closed at its start.</summary>
internal static class StandardStreams
{
    /// <summary><c>O_CLOEXEC</c> on Linux.</summary>
    private const long ClosesOnExec = 0x80000;

    /// <returns>Null if it is closed.</returns>
    public static Stream? Input() => IsGiven(0) ? Console.OpenStandardInput() : null;

    public static PrintedStream Output() => Open(1, Console.OpenStandardOutput);

    public static PrintedStream Error() => Open(2, Console.OpenStandardError);

    /// <summary>Standard output without a buffer. Disposing of it leaves the descriptor open.</summary>
    public static Stream OpenPipe() =>
        new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);

    /// <summary>Whether the descriptor refers to a file, rather than a terminal, pipe or socket.</summary>
    public static bool IsFile(int descriptor)
    {
        if (OperatingSystem.IsWindows())
        {
            return false;
        }

        try
        {
            using var handle = new SafeFileHandle(descriptor, ownsHandle: false);
            using var stream = new FileStream(handle, FileAccess.Write, bufferSize: 0);
            return stream.CanSeek;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Writes text; every write is flushed, and several threads may write.</summary>
    public static TextWriter Writer(PrintedStream stream) => TextWriter.Synchronized(
        new StreamWriter(stream, new UTF8Encoding(false), leaveOpen: true) { AutoFlush = true, NewLine = "\n" });

    /// <summary>Reports on standard error that output was lost, if it was.</summary>
    /// <param name="name">The command's name, for the message.</param>
    /// <param name="status">The command's exit status.</param>
    /// <param name="problem">From <see cref="PrintedStream.TakeProblem"/>; null if no output was lost.</param>
    /// <param name="error">Standard error.</param>
    /// <returns>The final exit status. A failed command keeps its own, which is more informative.</returns>
    public static int Finish(string name, int status, string? problem, TextWriter error)
    {
        if (problem is null)
        {
            return status;
        }

        var done = status == ExitStatus.Good;
        error.WriteLine($"{name}: {(done ? "done, but " : "")}the output could not be written: {problem}");
        return done ? ExitStatus.Unprinted : status;
    }

    private static PrintedStream Open(int descriptor, Func<Stream> open)
    {
        if (!IsGiven(descriptor))
        {
            return PrintedStream.Closed();
        }

        try
        {
            return new PrintedStream(open());
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return PrintedStream.Closed();
        }
    }

    /// <summary>
    /// Whether the descriptor was inherited. If it was closed at the start, the runtime may have reused its number,
    /// usually for its signal pipe, which must not receive text. The runtime sets close-on-exec on its own descriptors,
    /// and an inherited one cannot have that flag.
    /// </summary>
    private static bool IsGiven(int descriptor)
    {
        try
        {
            const string flags = "flags:";
            return !OperatingSystem.IsLinux()
                || File.ReadLines(string.Create(CultureInfo.InvariantCulture, $"/proc/self/fdinfo/{descriptor}"))
                    .Where(static line => line.StartsWith(flags, StringComparison.Ordinal))
                    .All(static line => (Convert.ToInt64(line[flags.Length..].Trim(), 8) & ClosesOnExec) == 0);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or FormatException)
        {
            // The descriptor or /proc does not exist. Opening the stream will show which.
            return true;
        }
    }
}
