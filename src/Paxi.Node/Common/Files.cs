using System.Globalization;
using Paxi.Actors.Journal;

namespace Paxi.Node.Common;

/// <summary>Reads and writes values of bounded size in files. Every error is one line that names the file.</summary>
internal static class Files
{
    /// <exception cref="UsageException">It cannot be read, or has more than <paramref name="max"/> bytes.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(
        string path, string argument, int max, CancellationToken cancellation)
    {
        try
        {
            await using var file = File.OpenRead(path);
            return await ReadAsync(file, $"{argument} {path}", max, cancellation);
        }
        catch (Exception problem) when (IsOfThePath(problem))
        {
            throw new UsageException($"{argument} must be a file that can be read; {path}: {Reason(problem)}");
        }
    }

    /// <inheritdoc cref="ReadAsync(string, string, int, CancellationToken)"/>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(
        Stream source, string name, int max, CancellationToken cancellation)
    {
        var bytes = new byte[max + 1];
        // A read from a terminal ends only with a line and ignores the token, so an interrupt must not wait for it.
        var length = await Task.Run(
            async () => await source.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellation),
            cancellation)
            .WaitAsync(cancellation);
        return length <= max
            ? bytes.AsMemory(0, length)
            : throw new UsageException(
                string.Create(CultureInfo.InvariantCulture, $"{name}: a value must be at most {max} bytes"));
    }

    /// <summary>
    /// Runs blocking file I/O on another thread. The file may be a pipe with a slow writer or none, and Ctrl-C can
    /// interrupt a subcommand only after it has returned its task.
    /// </summary>
    public static Task<T> LoadAsync<T>(Func<T> load, CancellationToken cancellation) =>
        Task.Run(load, cancellation).WaitAsync(cancellation);

    /// <exception cref="UsageException">It cannot be written.</exception>
    public static async Task WriteAsync(
        string path, ReadOnlyMemory<byte> bytes, FileReaders readers, string argument, CancellationToken cancellation)
    {
        try
        {
            using var file = await LoadAsync(() => new ReplacedFile(path, readers), cancellation);
            await file.Stream.WriteAsync(bytes, cancellation);
            file.Commit();
        }
        catch (Exception problem) when (IsOfThePath(problem))
        {
            throw NotWritable(argument, path, problem);
        }
    }

    /// <summary>
    /// Checks that a file can be created at that path, before there is anything to write. Nothing is opened, because it
    /// may be a pipe whose reader would see the end of the file.
    /// </summary>
    /// <exception cref="UsageException">Its directory does not exist, or it is a directory itself.</exception>
    public static void CheckPlace(string path, string argument = "--file")
    {
        if (Directory.Exists(path))
        {
            throw NotWritable(argument, path, new UnauthorizedAccessException());
        }

        if (Path.GetDirectoryName(Path.GetFullPath(path)) is { } directory && !Directory.Exists(directory))
        {
            throw NotWritable(argument, path, new DirectoryNotFoundException());
        }
    }

    /// <summary>Whether both paths lead to the same file, including through symbolic links.</summary>
    public static bool AreSame(string one, string other) => string.Equals(
        SymbolicLinks.Resolve(one),
        SymbolicLinks.Resolve(other),
        OperatingSystem.IsLinux() ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the path is <c>-</c> or refers to standard output, like <c>/dev/stdout</c>.</summary>
    public static bool IsStandardOutput(string path) =>
        path == "-" || (!OperatingSystem.IsWindows() && AreSame(path, "/dev/stdout"));

    /// <summary>Whether the path is <c>-</c> or refers to standard input, like <c>/dev/stdin</c>.</summary>
    public static bool IsStandardInput(string path) =>
        path == "-" || (CanBePath(path) && !OperatingSystem.IsWindows() && AreSame(path, "/dev/stdin"));

    /// <summary>Linux opens no path of 4,096 bytes or more.</summary>
    private static bool CanBePath(string text) => text.Length is > 0 and < 4096;

    public static bool IsOfThePath(Exception problem) =>
        problem is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException;

    private static UsageException NotWritable(string argument, string path, Exception problem) =>
        new($"{argument} must be a file that can be written; {path}: {Reason(problem)}");

    public static string Reason(Exception problem) => problem switch
    {
        FileNotFoundException => "no such file",
        DirectoryNotFoundException => "no such directory",
        UnauthorizedAccessException => "no permission, or a directory",
        _ => problem.Message.ReplaceLineEndings(" "),
    };
}
