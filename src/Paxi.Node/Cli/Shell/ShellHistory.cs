using Paxi.Actors.Journal;

namespace Paxi.Node.Cli;

/// <summary>The shell's history, oldest first. Only the owner may read its file, because it contains values.</summary>
internal sealed class ShellHistory
{
    public const int MaxLines = 1000;

    private readonly string? _file;
    private readonly List<string> _lines;

    private ShellHistory(string? file, IEnumerable<string> lines) => (_file, _lines) = (file, [.. lines.TakeLast(MaxLines)]);

    public IReadOnlyList<string> Lines => _lines;

    public static string DefaultFile => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify), "paxi", "shell-history");

    /// <summary>Loads the history. A file that cannot be read counts as empty.</summary>
    public static ShellHistory Load(string file)
    {
        try
        {
            return new ShellHistory(file, File.Exists(file) ? File.ReadAllLines(file) : []);
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            return new ShellHistory(null, []);
        }
    }

    /// <summary>Appends the line, unless it is the last one again.</summary>
    public void Add(string line)
    {
        if (_lines.Count > 0 && _lines[^1] == line)
        {
            return;
        }

        _lines.Add(line);
        if (_lines.Count > MaxLines)
        {
            _lines.RemoveAt(0);
        }
    }

    /// <summary>Replaces the file with the complete history.</summary>
    public void Save()
    {
        if (_file is null || _lines.Count == 0)
        {
            return;
        }

        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_file)!);
            ReplacedFile.WriteText(_file, file => _lines.ForEach(file.WriteLine), FileReaders.Owner);
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            // A failure to save the history must not stop the shell.
        }
    }
}
