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

/// <summary>Runs the lines of <c>paxi shell</c> against one cluster. An error affects only its own line.</summary>
internal sealed class ShellSession
{
    private const string Prompt = "paxi> ";

    private readonly CliContext _context;
    private readonly IClusterAccess _cluster;
    private readonly ShellCommands _commands;
    private readonly RootCommand _root;
    private readonly ShellCompletion _completion;

    /// <summary>The number of commands that have been started.</summary>
    private long _started;

    /// <param name="outer">Where the shell itself reads and prints.</param>
    /// <param name="cluster">The connection that all commands of the session share.</param>
    public ShellSession(CliContext outer, IClusterAccess cluster, ShellCommands commands)
    {
        (_cluster, _commands) = (cluster, commands);
        _context = outer.ForShell(OpenCluster);
        _root = commands.Create(_context);
        _completion = new ShellCompletion(_root, cluster.Settings);
        Input = outer.Input;
    }

    /// <summary>Whether each command runs as if it had <c>--json</c>.</summary>
    public bool IsJson { get; init; }

    private Stream Input { get; }

    /// <returns>The exit status of a script's last command; always 0 for an interactive session.</returns>
    public Task<int> RunAsync(CancellationToken cancellation) =>
        _context.Terminal && !Console.IsInputRedirected ? RunAtPromptAsync(cancellation) : RunLinesAsync(cancellation);

    /// <summary>Runs a pipe or file without prompt or echo. An interrupt stops the command and the shell.</summary>
    public async Task<int> RunLinesAsync(CancellationToken cancellation)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var interrupt = CancelOn(PosixSignal.SIGINT, running);
        using var termination = CancelOn(PosixSignal.SIGTERM, running);
        try
        {
            return await RunAllLinesAsync(running.Token);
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

    private async Task<int> RunAllLinesAsync(CancellationToken cancellation)
    {
        using var reader = new StreamReader(Input, new UTF8Encoding(false), leaveOpen: true);
        var status = ExitStatus.Good;

        // A read of standard input ignores its cancellation token.
        while (await reader.ReadLineAsync(cancellation).AsTask().WaitAsync(cancellation) is { } line)
        {
            if (line.Contains('\uFFFD', StringComparison.Ordinal))
            {
                // Every invalid UTF-8 byte is decoded as U+FFFD, so different keys would become equal.
                status = Refuse("paxi shell: skipped a line that is not valid UTF-8; save the file as UTF-8");
                continue;
            }

            if (!IsExit(line))
            {
                status = await RunLineAsync(line, cancellation) ?? status;
                cancellation.ThrowIfCancellationRequested();
                continue;
            }

            break;
        }

        return status;
    }

    private async Task<int> RunAtPromptAsync(CancellationToken cancellation)
    {
        var settings = _cluster.Settings;
        _context.Out.WriteLine(Styled.Wrap(_context,
            $"{settings.Algorithm}, {settings.Replicas.Length} replicas of {settings.Source}; help lists the commands, "
            + "and exit or Ctrl-D quits"));
        var history = ShellHistory.Load(ShellHistory.DefaultFile);
        var editor = new LineEditor(_context.Out, new ConsoleKeys(), () => _context.Width, history, _completion.Complete);
        var prompt = Styled.Text(_context, Prompt, "bold");
        while (editor.Read(Prompt, prompt) is { } line && !IsExit(line))
        {
            if (line.Trim().Length == 0)
            {
                continue;
            }

            history.Add(line);
            history.Save();
            using var running = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            using var interrupt = CancelOn(PosixSignal.SIGINT, running);
            await RunLineAsync(line, running.Token);
        }

        return ExitStatus.Good;
    }

    /// <returns>The exit status; null for a line without a command.</returns>
    private async Task<int?> RunLineAsync(string line, CancellationToken cancellation)
    {
        IReadOnlyList<string> words;
        try
        {
            words = ShellWords.Split(line);
        }
        catch (UsageException problem)
        {
            return Refuse(problem.Message);
        }

        if (words is ["paxi", ..])
        {
            words = [.. words.Skip(1)];
        }

        if (words.Count == 0 || words[0].StartsWith('#'))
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

    /// <summary>Rejects a line. It gets a JSON object too, so that a script can match results to lines.</summary>
    private int Refuse(string why)
    {
        _context.Error.WriteLine(why);
        if (IsJson)
        {
            JsonLine.PrintFailure(_context.Out, "paxi shell", ExitStatus.Usage, why);
        }

        return ExitStatus.Usage;
    }

    private static bool IsExit(string line) => line.Trim() is "exit" or "quit";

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
