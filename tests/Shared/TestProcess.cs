using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace Paxi.Tests;

/// <summary>Starts a process for a test and collects its output. Disposing of it kills the process.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "Only some of the projects that share it derive from it.")]
internal class TestProcess : IAsyncDisposable
{
    private const int KeptLines = 10_000;

    private static readonly TimeSpan KillTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Variables with these prefixes could point a program at a server that the test does not own.</summary>
    private static readonly string[] RemovedVariables =
        ["ETCD", "KUBE", "PATRONI", "PG", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"];

    private readonly Process _process;
    private readonly ConcurrentQueue<(string Text, bool IsError)> _lines = new();

    /// <param name="onOutput">Receives each line of standard output, and null at its end.</param>
    public TestProcess(ProcessStartInfo start, Action<string?>? onOutput = null)
    {
        (start.RedirectStandardInput, start.RedirectStandardOutput, start.RedirectStandardError) = (true, true, true);
        foreach (var name in start.Environment.Keys.ToList().Where(
            name => RemovedVariables.Any(prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))))
        {
            start.Environment.Remove(name);
        }

        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, line) => Keep(line.Data, isError: false);
        _process.OutputDataReceived += (_, line) => onOutput?.Invoke(line.Data);
        _process.ErrorDataReceived += (_, line) => Keep(line.Data, isError: true);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public TimeSpan ProcessorTime => _process.TotalProcessorTime;

    public StreamWriter Input => _process.StandardInput;

    /// <summary>The last lines of standard output and standard error, in the order of their arrival.</summary>
    public IReadOnlyList<string> Lines => [.. _lines.Select(line => line.Text)];

    public IReadOnlyList<string> Output => [.. _lines.Where(line => !line.IsError).Select(line => line.Text)];

    public IReadOnlyList<string> Errors => [.. _lines.Where(line => line.IsError).Select(line => line.Text)];

    /// <summary>Waits for a line that contains the text. Fails with the output if the process exits first.</summary>
    public Task UntilOutputAsync(string text, TimeSpan timeout) => new Polling(timeout)
    {
        GivesUp = () => HasExited,
        Report = failure => Task.FromResult($"{failure}\n{string.Join('\n', Lines)}"),
    }.UntilAsync(() => Lines.Any(line => line.Contains(text, StringComparison.Ordinal)), $"it prints \"{text}\"");

    /// <summary>Waits until the process has exited and all its output has been read.</summary>
    /// <exception cref="TimeoutException">It is still running, or another process holds its output open.</exception>
    public async Task<int> ExitStatusAsync(TimeSpan timeout)
    {
        using var timer = new CancellationTokenSource(timeout);
        try
        {
            await _process.WaitForExitAsync(timer.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException(
                $"Process {Id} did not exit within {timeout.TotalSeconds} s. Its output:\n{string.Join('\n', Lines)}");
        }

        return _process.ExitCode;
    }

    /// <summary>Sends SIGTERM, as an operator or a service manager does.</summary>
    public void SendTerminate() => Signal(PosixSignal.SIGTERM);

    /// <summary>Sends SIGKILL to this process only, and waits for the end of its output.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await ExitStatusAsync(KillTimeout);
    }

    /// <summary>Also kills its descendants. A daemon may hold the output open, so its end is not awaited.</summary>
    public void KillTree()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit(KillTimeout);
    }

    /// <summary>Releases the handles of a process that has exited.</summary>
    public void Close() => _process.Dispose();

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Close();
    }

    /// <summary>Does nothing if the process has exited.</summary>
    protected void Signal(PosixSignal signal) => _process.Signal(signal);

    private void Keep(string? text, bool isError)
    {
        if (text is not null)
        {
            _lines.Enqueue((text, isError));
            _ = _lines.Count > KeptLines && _lines.TryDequeue(out _);
        }
    }
}
