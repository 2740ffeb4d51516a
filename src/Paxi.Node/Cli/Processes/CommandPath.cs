namespace Paxi.Node.Cli;

/// <summary>
/// Finds a command by <c>PATH</c> alone. <c>Process.Start</c> looks in the current directory first, which lets anyone
/// who can write there choose what runs.
/// </summary>
internal static class CommandPath
{
    private const string DefaultUnixPath = "/usr/local/bin:/usr/bin:/bin";

    /// <summary>The files to try, in order. A name with a directory is not searched for.</summary>
    public static IEnumerable<string> Candidates(string name)
    {
        if (Path.GetFileName(name) != name)
        {
            return [name];
        }

        var path = Environment.GetEnvironmentVariable("PATH");
        var files = OperatingSystem.IsWindows()
            ? (path ?? "").Split(';', StringSplitOptions.RemoveEmptyEntries)
                .Select(directory => Path.Join(directory.Trim('"'), name))
                .SelectMany(static file => Path.HasExtension(file) ? [file, file + ".exe"] : new[] { file + ".exe" })

            // POSIX defines an empty entry as the current directory.
            : (path ?? DefaultUnixPath).Split(':')
                .Select(directory => Path.Join(directory is "" ? "." : directory, name));
        return files.Where(File.Exists);
    }
}
