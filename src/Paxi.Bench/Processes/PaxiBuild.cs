using Paxi.Node.Common;

namespace Paxi.Bench.Processes;

/// <summary>The build of <c>paxi</c> that runs the replicas.</summary>
/// <param name="File">The absolute path of a <c>paxi.dll</c> or of an executable.</param>
/// <param name="Label">Identifies the build in results.</param>
internal sealed record PaxiBuild(string File, string Label)
{
    private const string Advice = "give the path of a paxi executable or a paxi.dll";

    private static readonly TimeSpan s_versionTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The build next to this program.</summary>
    public static PaxiBuild Included { get; } =
        new(Path.Combine(AppContext.BaseDirectory, "paxi.dll"), "the included build");

    /// <summary>Runs a file that was given with <c>--paxi</c> once, to get its version.</summary>
    /// <exception cref="UsageException">The file does not exist, does not run, or is another program.</exception>
    public static PaxiBuild Locate(string file)
    {
        if (!System.IO.File.Exists(file))
        {
            throw new UsageException($"--paxi '{file}' is not a file; {Advice}");
        }

        var path = Path.GetFullPath(file);

        // Options are read synchronously, before anything else runs.
        var lines = Task.Run(() => AskVersionAsync(path)).GetAwaiter().GetResult();
        return lines.FirstOrDefault(static line => line.StartsWith("paxi ", StringComparison.Ordinal)) is { } version
            ? new PaxiBuild(path, $"{path}, {version}")
            : throw new UsageException($"--paxi '{file}' did not print a version of paxi; {Advice}. "
                + $"With --version, it printed {(lines.Count == 0 ? "nothing" : $"'{lines[0]}'")}");
    }

    /// <param name="onLine">Called for every line of standard output.</param>
    public ChildProcess Start(string name, IEnumerable<string> arguments, Action<string>? onLine = null) =>
        Start(name, File, arguments, onLine);

    private static ChildProcess Start(
        string name, string file, IEnumerable<string> arguments, Action<string>? onLine = null) =>
        file.EndsWith(".dll", StringComparison.OrdinalIgnoreCase)
            ? ChildProcess.StartDotnet(name, file, arguments, onLine)
            : ChildProcess.Start(name, file, arguments, onLine);

    private static async Task<IReadOnlyList<string>> AskVersionAsync(string path)
    {
        try
        {
            await using var process = Start("paxi", path, ["--version"]);
            await Task.WhenAny(process.Exited, Task.Delay(s_versionTimeout));
            return process.LastLines;
        }
        catch (UsageException problem)
        {
            throw new UsageException($"--paxi {problem.Message}; {Advice}");
        }
    }
}
