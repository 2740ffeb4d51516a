using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Node.Common;
using Spectre.Console;

namespace Paxi.Node.Cli;

/// <summary>The environment of a subcommand: its standard streams, its terminal and its cluster connection.</summary>
internal sealed class CliContext
{
    /// <summary>The line width for redirected output, which is enough for every table.</summary>
    private const int PipedWidth = 160;

    private readonly Func<int> _width;
    private readonly PrintedStream _printed;
    private readonly Stream? _input;

    private CliContext(CliContext outer)
    {
        (_printed, Out, Error, Terminal, _width) =
            (outer._printed, outer.Out, outer.Error, outer.Terminal, outer._width);
        InShell = true;
    }

    /// <param name="output">Standard output.</param>
    /// <param name="error">Standard error.</param>
    /// <param name="input">Standard input; null if it is closed.</param>
    /// <param name="terminal">Whether standard output is an interactive terminal.</param>
    /// <param name="width">Returns the terminal's current width in columns. It is ignored without a terminal.</param>
    public CliContext(Stream output, TextWriter error, Stream? input, bool terminal, Func<int> width)
    {
        _printed = output as PrintedStream ?? new PrintedStream(output);
        Out = StandardStreams.Writer(_printed);
        Error = new ErrorWriter(error);
        _input = input;
        Terminal = terminal;
        _width = terminal ? () => Math.Max(40, width()) : static () => PipedWidth;
    }

    /// <summary>Standard output as a stream, for binary values. Earlier text has already been flushed.</summary>
    public Stream Bytes => _printed;

    /// <summary>Standard output; every write is flushed.</summary>
    public TextWriter Out { get; }

    public ErrorWriter Error { get; }

    public bool OutIsFile { get; init; }

    public bool ErrorIsFile { get; init; }

    /// <summary>Opens standard output so that a broken pipe throws. It is null for a file, and on Windows.</summary>
    public Func<Stream>? OpenPipe { get; init; }

    /// <summary>Whether something went to standard output since <see cref="BeginCommand"/>.</summary>
    public bool HasPrinted => _printed.IsUsed;

    /// <summary>Whether the last subcommand has asked for standard input, which was not available.</summary>
    public bool HasRefusedInput { get; private set; }

    public bool Terminal { get; }

    /// <summary>Whether subcommands run in <c>paxi shell</c>, with no program name and no standard input.</summary>
    public bool InShell { get; }

    /// <summary>Whether the standard input of this process holds the shell's further commands.</summary>
    public bool InScript { get; private init; }

    public int Width => _width();

    /// <summary>A Spectre.Console for <see cref="Out"/>. It uses colors and boxes only on a terminal.</summary>
    public IAnsiConsole Console => field ??= AnsiConsole.Create(new AnsiConsoleSettings
    {
        Ansi = Terminal ? AnsiSupport.Yes : AnsiSupport.No,
        ColorSystem = Terminal && Environment.GetEnvironmentVariable("NO_COLOR") is null or ""
            ? ColorSystemSupport.Detect
            : ColorSystemSupport.NoColors,
        Interactive = Terminal ? InteractionSupport.Yes : InteractionSupport.No,
        Out = new ContextOutput(Out, _width, Terminal),
    });

    /// <summary>Opens the cluster of a configuration file. The shell's version reuses its connections.</summary>
    public required Func<string?, IClusterAccess> OpenCluster { get; init; }

    /// <summary>The value of <see cref="AtOption.Variable"/>; null in the shell, which is already connected.</summary>
    public string? At { get; init; }

    /// <summary>The credentials in environment variables; none in the shell, which is already connected.</summary>
    public SettingsOverrides Credentials { get; init; } = SettingsOverrides.None;

    /// <summary>Whether a command without a file uses <see cref="LocalLookup"/>; false in the shell.</summary>
    public bool FindsLocalCluster { get; init; }

    /// <summary>Creates a copy of this context for the subcommands that run inside the shell.</summary>
    public CliContext ForShell(Func<string?, IClusterAccess> openCluster, bool isScript = false) =>
        new(this) { OpenCluster = openCluster, InScript = isScript };

    /// <summary>The stream to read if <paramref name="path"/> is <c>-</c>.</summary>
    /// <inheritdoc cref="CheckInput" path="/exception"/>
    public Stream InputFor(string path)
    {
        CheckInput(path);
        return _input ?? Stream.Null;
    }

    /// <summary>Checks a path that a subcommand will read, so that it takes no missing input for empty data.</summary>
    /// <exception cref="UsageException">The path refers to standard input, which is not available.</exception>
    public void CheckInput(string path)
    {
        if (_input is null && Files.IsStandardInput(path))
        {
            HasRefusedInput = true;
            throw new UsageException(InShell
                ? "a command in the shell cannot read standard input; use a file instead"
                : "standard input is closed; redirect it from a file or a pipe");
        }
    }

    /// <summary>Standard output for data that must arrive completely: a write that fails throws.</summary>
    /// <exception cref="IOException">It is closed.</exception>
    public Stream StrictBytes() => _printed.Inner() is var given && OpenPipe is { } open ? open() : given;

    /// <summary>Resets the record of the previous command's output.</summary>
    public void BeginCommand() => (_printed.IsUsed, Error.LastLine, HasRefusedInput) = (false, null, false);

    /// <summary>Returns and clears the reason why output was lost; null if none was.</summary>
    public string? TakeUnprinted() => _printed.TakeProblem();

    /// <summary>A subcommand's name as the user types it: <c>paxi put</c>, or <c>put</c> in the shell.</summary>
    public string NameOf(string subcommand) => InShell ? subcommand : $"paxi {subcommand}";

    public static CliContext OfProcess()
    {
        var context = new CliContext(
            StandardStreams.Output(), StandardStreams.Writer(StandardStreams.Error()), StandardStreams.Input(),
            !System.Console.IsOutputRedirected && Environment.GetEnvironmentVariable("TERM") != "dumb", ConsoleWidth)
        {
            OpenCluster = static config => ClusterAccess.Load(config, SettingsOverrides.None),
            FindsLocalCluster = true,
            At = Environment.GetEnvironmentVariable(AtOption.Variable),
            Credentials = CredentialOptions.FromVariables(Environment.GetEnvironmentVariable),
            OutIsFile = StandardStreams.IsFile(1),
            OpenPipe = OperatingSystem.IsWindows() || StandardStreams.IsFile(1) ? null : StandardStreams.OpenPipe,
            ErrorIsFile = StandardStreams.IsFile(2),
        };
        // Akka prints while an actor system starts and stops, but standard output is reserved for the result.
        System.Console.SetOut(context.Error);
        System.Console.SetError(context.Error);
        return context;
    }

    private static int ConsoleWidth()
    {
        try
        {
            return System.Console.WindowWidth;
        }
        catch (IOException)
        {
            return 80;
        }
    }

    /// <summary>Gives Spectre.Console our writer and width, which differ from the console in tests and pipes.</summary>
    private sealed class ContextOutput(TextWriter writer, Func<int> width, bool terminal) : IAnsiConsoleOutput
    {
        public TextWriter Writer { get; } = writer;

        public bool IsTerminal { get; } = terminal;

        public int Width => width();

        public int Height => 25;

        public void SetEncoding(Encoding encoding)
        {
        }
    }
}
