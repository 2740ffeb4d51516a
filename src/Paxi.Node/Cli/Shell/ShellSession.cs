using System.CommandLine;
using System.Runtime.InteropServices;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Embedded;

namespace Paxi.Node.Cli;

/// <summary>
/// Runs the commands of <c>paxi shell</c> against one cluster. A script stops at a command that fails, as in
/// <c>sh -e</c>. After <c>set +e</c> it still stops at an invalid one, because the following lines may be its input.
/// </summary>
internal sealed class ShellSession
{
    private readonly CliContext _context;
    private readonly IClusterAccess _cluster;
    private readonly ShellCommands _commands;
    private readonly RootCommand _root;
    private readonly ShellCompletion _completion;

    /// <summary>Null if the commands come from the prompt.</summary>
    private readonly Stream? _script;

    /// <summary>The number of commands that have been started.</summary>
    private long _started;

    /// <param name="outer">Where the shell itself reads and prints.</param>
    /// <param name="cluster">The connection that all commands of the session share.</param>
    public ShellSession(CliContext outer, IClusterAccess cluster, ShellCommands commands)
    {
        (_cluster, _commands) = (cluster, commands);
        _script = outer.Terminal && !Console.IsInputRedirected ? null : outer.InputFor("-");
        _context = outer.ForShell(OpenCluster, isScript: _script is not null);
        _root = commands.Create(_context);
        _completion = new ShellCompletion(_root, cluster.Settings);
    }

    /// <summary>Whether each command runs as if it had <c>--json</c>.</summary>
    public bool IsJson { get; init; }

    /// <returns>The status of the last command that a script ran; 0 for a prompt that the user ends.</returns>
    public Task<int> RunAsync(CancellationToken cancellation) =>
        _script is null ? RunAtPromptAsync(cancellation) : RunScriptAsync(_script, cancellation);

    /// <summary>Runs a pipe or file without prompt or echo. A signal stops the command and the shell.</summary>
    private async Task<int> RunScriptAsync(Stream script, CancellationToken cancellation)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var interrupt = CancelOn(PosixSignal.SIGINT, running);
        using var termination = CancelOn(PosixSignal.SIGTERM, running);
        using var hangup = CancelOn(PosixSignal.SIGHUP, running);
        using var text = new StreamReader(script, new UTF8Encoding(false), leaveOpen: true);
        var commands = new ShellWords(text.Read);
        try
        {
            var status = ExitStatus.Good;
            var stopsAtFailure = true;
            while (await Files.LoadAsync(commands.Read, running.Token) is { } words && IsCommand(words))
            {
                if (ShellOptions.AreSetBy(words))
                {
                    stopsAtFailure = ShellOptions.StopsAtFailure(words, stopsAtFailure);
                    status = ExitStatus.Good;
                    continue;
                }

                status = await RunCommandAsync(words, running.Token) ?? status;
                running.Token.ThrowIfCancellationRequested();
                if (status == ExitStatus.Usage || (stopsAtFailure && status != ExitStatus.Good))
                {
                    _context.Error.WriteLine($"paxi shell: stopped after line {commands.Line} with status {status}");
                    break;
                }
            }

            return status;
        }
        catch (UsageException problem)
        {
            return Refuse($"paxi shell: stopped before line {commands.Line}: {problem.Message}");
        }
        catch (OperationCanceledException) when (_started > 0)
        {
            _context.Error.WriteLine($"paxi shell: interrupted; the lines after command {_started} were not run");
            return ExitStatus.Undecided;
        }
    }

    private static PosixSignalRegistration CancelOn(PosixSignal kind, CancellationTokenSource running) =>
        PosixSignalRegistration.Create(kind, signal =>
        {
            signal.Cancel = true;
            running.Cancel();
        });

    private async Task<int> RunAtPromptAsync(CancellationToken cancellation)
    {
        var settings = _cluster.Settings;
        _context.Out.WriteLine(Styled.Wrap(_context,
            $"{settings.Algorithm}, {settings.Replicas.Length} replicas of {settings.Source}; help lists the commands, "
            + "and exit or Ctrl-D quits"));
        var history = ShellHistory.Load(ShellHistory.DefaultFile);
        var editor = new LineEditor(_context.Out, new ConsoleKeys(), () => _context.Width, history, _completion.Complete);
        var prompt = new ShellPrompt(editor, history, text => Styled.Text(_context, text, "bold"));
        var mayHaveInput = false;
        while (ReadAt(prompt, mayHaveInput) is { } words)
        {
            // A signal that ends the shell first lets the command delete its unfinished files.
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            using var running = CancellationTokenSource.CreateLinkedTokenSource(ending.Token);
            using var interrupt = CancelOn(PosixSignal.SIGINT, running);
            using var termination = CancelOn(PosixSignal.SIGTERM, ending);
            using var hangup = CancelOn(PosixSignal.SIGHUP, ending);
            history.Save();
            var status = await RunCommandAsync(words, running.Token);
            if (ending.IsCancellationRequested)
            {
                return ExitStatus.Undecided;
            }

            mayHaveInput = MayHaveInput(words, status);
        }

        return ExitStatus.Good;
    }

    /// <param name="skipsInput">Whether the next lines may be meant as input of the last command.</param>
    /// <returns>No words for a refused command, and null if the user quits.</returns>
    private IReadOnlyList<string>? ReadAt(ShellPrompt prompt, bool skipsInput)
    {
        if (skipsInput)
        {
            prompt.IgnoreRest();
        }

        try
        {
            if (prompt.Read() is not { } words || !IsCommand(words))
            {
                return null;
            }

            // A script that is pasted here would continue after a failure.
            if (ShellOptions.AreSetBy(words))
            {
                throw new UsageException($"'set {words[1]}' works only in a script; pipe the commands to paxi shell");
            }

            return words;
        }
        catch (UsageException problem)
        {
            Refuse(problem.Message);
            prompt.IgnoreRest();
            return [];
        }
    }

    /// <returns>The exit status; null for a line without a command.</returns>
    private async Task<int?> RunCommandAsync(IReadOnlyList<string> words, CancellationToken cancellation)
    {
        if (words is ["paxi", ..])
        {
            words = [.. words.Skip(1)];
        }

        if (words.Count == 0)
        {
            return null;
        }

        // Help for a word that is not a subcommand, such as exit, shows the overview.
        if (HelpRequest.UnknownTopic(_root, words) is not null)
        {
            words = ["help", .. words.Where(static word => word == JsonLine.Option)];
        }

        if (IsJson && !JsonLine.IsAskedFor(words))
        {
            words = [words[0], "--json", .. words.Skip(1)];
        }

        _completion.Remember(words);
        _started++;
        return await _commands.RunAsync(_root, words, _context, cancellation);
    }

    /// <summary>Rejects a command. It gets a JSON object too, so that every command has a result.</summary>
    private int Refuse(string why)
    {
        _context.Error.WriteLine(why);
        if (IsJson)
        {
            JsonLine.PrintFailure(_context.Out, "paxi shell", ExitStatus.Usage, why);
        }

        return ExitStatus.Usage;
    }

    /// <summary>Whether the lines after a refused command may have been meant as its standard input.</summary>
    private bool MayHaveInput(IReadOnlyList<string> words, int? status) =>
        status == ExitStatus.Usage
        && (_context.HasRefusedInput || OwnArguments(words).Select(ValueOf).Any(Files.IsStandardInput));

    /// <summary>The value of an option such as <c>--file=-</c>, or else the whole word.</summary>
    private static string ValueOf(string word) => word.StartsWith('-') ? word.Split(['=', ':'], 2)[^1] : word;

    /// <summary>The words without the program that <c>lock</c> runs, which has its own standard input.</summary>
    private static IEnumerable<string> OwnArguments(IReadOnlyList<string> words) =>
        words is ["lock", ..] or ["paxi", "lock", ..] ? words.TakeWhile(static word => word != "--") : words;

    /// <returns>False if the words end the session.</returns>
    /// <exception cref="UsageException">In sh, the words would decide whether the following lines run.</exception>
    private static bool IsCommand(IReadOnlyList<string> words) => words switch
    {
        ["exit" or "quit"] => false,
        ["exit" or "quit", ..] => throw new UsageException($"{words[0]} takes no argument"),
        ["if" or "while" or "until" or "for" or "case" or "function" or "{" or "!", ..] => throw Unsupported(words[0]),
        _ => true,
    };

    private static UsageException Unsupported(string syntax) =>
        new($"'{syntax}' is not supported; use a script of sh that calls paxi");

    private SharedCluster OpenCluster(string? config) => config is null
        ? new SharedCluster(_cluster)
        : throw new UsageException("pass --config to paxi shell itself; a session uses only one cluster");

    /// <summary>Lends the session's connection to one command. Disposing of it leaves the connection open.</summary>
    private sealed class SharedCluster(IClusterAccess cluster) : IClusterAccess
    {
        public PaxiSettings Settings => cluster.Settings;

        public AdminClient Admin => cluster.Admin;

        public AdminChannel? Channel => cluster.Channel;

        public bool IsForwarded => cluster.IsForwarded;

        public ReplicaId? Nearest => cluster.Nearest;

        public HttpClient CreateHttpClient() => cluster.CreateHttpClient();

        public Task FollowVotersAsync(CancellationToken cancellation) => cluster.FollowVotersAsync(cancellation);

        public Task<PaxiSettings> DiscoverAsync(
            IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation) =>
            cluster.DiscoverAsync(client, timeout, cancellation);

        public AdminClient CreateAdmin(TimeSpan timeout) => cluster.CreateAdmin(timeout);

        public Task<Reply> SendAsync(Paxi.Actors.Clients.Command command, ReplicaId? first, CancellationToken cancellation) =>
            cluster.SendAsync(command, first, cancellation);

        public Task<IPaxiClient> ConnectAsync(ReplicaId? first, CancellationToken cancellation) => cluster.ConnectAsync(first, cancellation);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    /// <summary>Reads key presses. Ctrl-C is ordinary input at the prompt, and a signal while a command runs.</summary>
    private sealed class ConsoleKeys : IKeys
    {
        public ConsoleKeyInfo Read()
        {
            Console.TreatControlCAsInput = true;
            try
            {
                return Console.ReadKey(intercept: true);
            }
            finally
            {
                Console.TreatControlCAsInput = false;
            }
        }
    }
}
