using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>A configuration file with all that it includes.</summary>
internal sealed class HoconFile
{
    private const int MaxDepth = HoconLimits.MaxIncludeDepth;
    private const int MaxBytes = HoconLimits.MaxFileBytes;

    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromMinutes(1);

    private readonly Func<string, string?> _environment;
    private readonly List<(string Path, string Text)> _texts = [];
    private int _depth;
    private long _characters;

    private HoconFile(Func<string, string?> environment) => _environment = environment;

    public Config Content { get; set; } = Config.Empty;

    /// <summary>Whether the text begins like a JSON object.</summary>
    public bool IsJson => JsonComments.BeginsWithObject(_texts[0].Text);

    /// <summary>False if the file or one that it includes is a pipe, which can be read only once.</summary>
    public bool IsRegular { get; private set; } = true;

    /// <summary>Warnings about valid but suspicious lines. Each begins with <c>file:line</c>.</summary>
    public List<string> Warnings { get; } = [];

    private bool OpensPipes { get; init; } = true;

    private IEnumerable<string> EmptyIncludes =>
        _texts.Skip(1).Where(static file => string.IsNullOrWhiteSpace(file.Text)).Select(static file => file.Path);

    /// <exception cref="ConfigurationException">The file is missing, unreadable or not valid HOCON.</exception>
    public static HoconFile Load(string path, Func<string, string?>? environment = null)
    {
        var file = new HoconFile(environment ?? Environment.GetEnvironmentVariable);
        return file.ParseContent(path, file.Read(path, null));
    }

    /// <summary>
    /// Loads a file, and takes a named pipe for an empty file. A running replica must use this, because each attempt to
    /// open a pipe without a writer would block a thread forever.
    /// </summary>
    /// <inheritdoc cref="Load"/>
    public static HoconFile LoadWithoutPipes(string path)
    {
        var file = new HoconFile(Environment.GetEnvironmentVariable) { OpensPipes = false };
        return file.ParseContent(path, file.Read(path, null));
    }

    /// <summary>Parses the text as if it were the content of the file at that path.</summary>
    /// <inheritdoc cref="Load"/>
    public static HoconFile Parse(string path, string text)
    {
        var file = new HoconFile(Environment.GetEnvironmentVariable);
        return file.ParseContent(path, file.Expand(path, text));
    }

    private HoconFile ParseContent(string path, string text)
    {
        try
        {
            Content = HoconParser.Parse(text);
        }
        catch (FormatException fault)
        {
            // After its first line, a message of the tokenizer quotes the file.
            throw MayHoldSecret(text)
                ? new ConfigurationException(
                    $"{path} is not valid HOCON: {fault.Message.Split('\n', '`')[0].TrimEnd(' ', ':', '\r')}")
                : new ConfigurationException(
                    $"{path} is not valid HOCON: {fault.Message.ReplaceLineEndings(" ")}", fault);
        }

        return this;
    }

    /// <summary>Whether a message must not quote this text of a file.</summary>
    public static bool MayHoldSecret(string text) =>
        text.Contains("token", StringComparison.Ordinal) || text.Contains("password", StringComparison.Ordinal);

    /// <summary>Wraps a configuration that is already parsed.</summary>
    /// <param name="source">The origin of the configuration, for messages.</param>
    public static HoconFile Of(string source, Config content)
    {
        var file = new HoconFile(Environment.GetEnvironmentVariable) { Content = content };
        file._texts.Add((source, ""));
        return file;
    }

    /// <summary>Rejects a reloaded file that would silently remove users or shorten a token.</summary>
    /// <param name="accepted">The same file at the start, whose warnings and empty includes remain allowed.</param>
    /// <exception cref="ConfigurationException">There is a new warning, or an included file is empty.</exception>
    public HoconFile RequireComplete(HoconFile? accepted = null)
    {
        if (EmptyIncludes.Except(accepted?.EmptyIncludes ?? []).FirstOrDefault() is { } path)
        {
            throw new ConfigurationException($"{path} is empty; restore it, or remove the line that includes it");
        }

        // An edit can change the line numbers of the accepted warnings, so only their count is compared.
        return Warnings.Count > (accepted?.Warnings.Count ?? 0)
            ? throw new ConfigurationException(string.Join(". ", Warnings))
            : this;
    }

    public string? Variable(string name)
    {
        var value = _environment(name);
        Count(value?.Length ?? 0);
        return value;
    }

    /// <summary>The expanded text of a file.</summary>
    /// <param name="includedFrom">The location of the include directive, or null.</param>
    public string Read(string path, string? includedFrom)
    {
        var from = includedFrom is null ? "" : $" (included at {includedFrom})";
        if (++_depth > MaxDepth)
        {
            throw new ConfigurationException($"{path}: includes are nested more than {MaxDepth} levels deep{from}");
        }

        if (_texts.Count > HoconLimits.MaxIncludes)
        {
            throw new ConfigurationException($"{_texts[0].Path} includes files more than {HoconLimits.MaxIncludes} "
                + $"times; merge some of them, such as {path}{from}");
        }

        string text;
        try
        {
            var bytes = ReadBytes(path)
                ?? throw new ConfigurationException(
                    $"{path} has more than {MaxBytes} bytes, which is too large for a configuration file{from}");
            text = TextFile.Decode(bytes);
        }
        catch (TextException fault)
        {
            throw new ConfigurationException($"{path}:{fault.Line}: {fault.Problem}{from}", fault);
        }
        catch (Exception fault)
            when (fault is FileNotFoundException or DirectoryNotFoundException || Directory.Exists(path))
        {
            throw new ConfigurationException(
                Directory.Exists(path) ? $"{path} is a directory, not a configuration file{from}"
                    : $"{path} does not exist{from}; specify a configuration file with --config FILE", fault);
        }
        catch (TimeoutException fault)
        {
            throw new ConfigurationException($"{path} is not a regular file, and {fault.Message}{from}", fault);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"{path} cannot be read{from}: {fault.Message.ReplaceLineEndings(" ")}", fault);
        }

        var expanded = Expand(path, text);
        _depth--;
        return expanded;
    }

    private string Expand(string path, string text)
    {
        _texts.Add((path, text));
        Count(text.Length);
        return HoconScanner.Expand(this, path, JsonComments.WithoutBlocks(path, text));
    }

    private void Count(int characters)
    {
        _characters += characters;
        if (_characters > HoconLimits.MaxCharacters)
        {
            throw new ConfigurationException($"{_texts[0].Path} has more than {HoconLimits.MaxCharacters} characters "
                + "with its includes and environment variables; remove some of them");
        }
    }

    /// <summary>Reads with limits on time and size, because the path may be a pipe or an endless device.</summary>
    /// <returns>Null when it is too long.</returns>
    /// <exception cref="TimeoutException">Nothing writes to the file, or the writer does not finish.</exception>
    private byte[]? ReadBytes(string path)
    {
        if (!OpensPipes && TextFile.IsEmptyOrPipe(path))
        {
            return [];
        }

        using var file = RunWithTimeout(OpenTimeout, () => File.OpenRead(path), "no process writes to it");
        IsRegular &= file.CanSeek;
        var expected = file is { CanSeek: true, Length: > 0 and < MaxBytes and var size } ? size : MaxBytes;
        var bytes = new byte[expected + 1];
        var length = RunWithTimeout(
            ReadTimeout,
            () => file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false),
            "the process that writes to it does not close it");
        return length > MaxBytes ? null : bytes[..length];
    }

    /// <summary>
    /// Runs a call that may block forever and cannot be cancelled. After a timeout its thread is abandoned.
    /// </summary>
    private static T RunWithTimeout<T>(TimeSpan timeout, Func<T> work, string problem)
    {
        var task = Task.Factory.StartNew(
            work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return Task.WaitAny([task], timeout) == 0 ? task.GetAwaiter().GetResult() : throw new TimeoutException(problem);
    }

    /// <summary>
    /// The location of a key with that last segment, as <c>file:line</c>. It is only the file if the key appears in
    /// several places or none.
    /// </summary>
    public string Locate(string key)
    {
        string? found = null;
        foreach (var (path, text) in _texts)
        {
            var line = 0;
            foreach (var content in text.AsSpan().EnumerateLines())
            {
                line++;
                if (!HasKey(content, key))
                {
                    continue;
                }

                if (found is not null)
                {
                    return _texts[0].Path;
                }

                found = $"{path}:{line}";
            }
        }

        return found ?? _texts[0].Path;
    }

    /// <summary>Whether the line has the key, bare or in quotes, where a value may follow.</summary>
    private static bool HasKey(ReadOnlySpan<char> line, string key)
    {
        var at = line.IndexOf(key, StringComparison.Ordinal);
        if (at < 0 || line[..at].Contains('#'))
        {
            return false;
        }

        var before = at == 0 ? ' ' : line[at - 1];
        var after = line[(at + key.Length)..].TrimStart("\" \t");
        return (before is '"' or '.' or '{' or ',' || char.IsWhiteSpace(before)) && !after.IsEmpty
            && after[0] is '=' or ':' or '{' or '.';
    }
}
