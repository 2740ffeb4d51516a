using System.Diagnostics;
using System.Net.Sockets;
using Paxi.Actors.Clients;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A condition did not hold in time.</summary>
internal sealed class ExpectationException(string message) : Exception(message);

/// <summary>The directory, network, processes and timeline of one seed. Disposal kills the processes.</summary>
/// <param name="program">The paxi.dll under test.</param>
/// <param name="timeout">The limit of each wait.</param>
internal sealed class Sandbox(string directory, string program, TimeSpan timeout, INetwork network) : IAsyncDisposable
{
    /// <summary>Names in the seed's directory.</summary>
    public const string Data = "data", Timeline = "timeline.log";

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<(string Name, string Header, PaxiProcess Process)> _processes = [];
    private bool _isDisposed;

    public TimeSpan Now => _clock.Elapsed;

    public TimeSpan Timeout => timeout;

    public INetwork Network => network;

    /// <summary>Whether the replicas run with <see cref="StartupHook"/>.</summary>
    public bool UsesHook { get; init; }

    public Discovery Discovery { get; init; }

    public bool UsesSeedNodes => Discovery != Discovery.List;

    /// <summary>Whether a request may end with this exception during an outage.</summary>
    public static bool IsOutage(Exception fault) => fault
        is PaxiException or HttpRequestException or SocketException or OperationCanceledException;

    public string PathOf(string name) => Path.Combine(directory, name);

    public string NewDataDirectory() => Directory.CreateDirectory(PathOf($"{Data}/{Guid.NewGuid():N}")).FullName;

    public void Log(string text)
    {
        lock (_clock)
        {
            File.AppendAllText(PathOf(Timeline), $"{DateTime.UtcNow:HH:mm:ss.f} {Now.TotalSeconds,6:0.0} s  {text}\n");
        }
    }

    /// <summary>Starts <c>paxi</c>. Its output is saved in <c>NAME.log</c> when the seed ends.</summary>
    /// <param name="host">Null for the host of the clients.</param>
    public PaxiProcess Start(string name, string[] arguments, Host? host = null, params (string, string)[] variables)
    {
        lock (_processes)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var process = PaxiProcess.StartThrough(host?.Launcher ?? [], program, arguments, variables);
            _processes.Add((name, $"----- {DateTime.UtcNow:HH:mm:ss.f} paxi {string.Join(' ', arguments)}", process));
            return process;
        }
    }

    /// <summary>Returns the lines of all processes so far, each after the name of its log.</summary>
    public IReadOnlyList<string> ReadLogs()
    {
        lock (_processes)
        {
            return [.. _processes.SelectMany(one => one.Process.Lines.Select(line => $"{one.Name}: {line}"))];
        }
    }

    /// <summary>Runs a subcommand of <c>paxi</c>, and returns its exit status.</summary>
    public async Task<int> RunAsync(params string[] arguments)
    {
        var process = Start("commands", arguments);
        var status = await process.ExitStatusAsync(timeout);
        Log($"paxi {arguments[0]} exits with {status}: {(process.Lines is [.., var last] ? last : "")}");
        return status;
    }

    /// <summary>Polls until <paramref name="obstacle"/> returns null.</summary>
    /// <returns>Null, or the last obstacle if the time is up.</returns>
    public async Task<string?> PollAsync(TimeSpan limit, Func<Task<string?>> obstacle)
    {
        for (var deadline = Now + limit; ; await Task.Delay(200))
        {
            string? last;
            try
            {
                last = await obstacle();
            }
            catch (Exception fault) when (IsOutage(fault))
            {
                last = fault.Message;
            }

            if (last is null || Now > deadline)
            {
                return last;
            }
        }
    }

    /// <summary>Polls until <paramref name="obstacle"/> returns null, and ends the seed if it never does.</summary>
    public async Task ExpectAsync(string what, Func<Task<string?>> obstacle)
    {
        var start = Now;
        if (await PollAsync(timeout, obstacle) is { } last)
        {
            throw new ExpectationException($"Expected within {timeout.TotalSeconds} s: {what}. Found: {last}");
        }

        if (Now - start > TimeSpan.FromSeconds(3))
        {
            Log($"waited {(Now - start).TotalSeconds:0} s until {what}");
        }
    }

    public Task UntilAsync(string what, Func<Task<bool>> holds) =>
        ExpectAsync(what, async () => await holds() ? null : "it did not happen");

    /// <summary>Repeats requests until they succeed.</summary>
    public Task RetryAsync(string what, Func<Task> send) => ExpectAsync(what, async () =>
    {
        await send();
        return null;
    });

    public async ValueTask DisposeAsync()
    {
        lock (_processes)
        {
            _isDisposed = true;
        }

        await Task.WhenAll(_processes.Select(started => started.Process.DisposeAsync().AsTask()));
        foreach (var (name, header, process) in _processes)
        {
            await File.AppendAllLinesAsync(PathOf($"{name}.log"), [header, .. process.Lines]);
        }

        Array.ForEach(Directory.GetDirectories(PathOf(Data)), data => Directory.Delete(data, recursive: true));
    }
}
