using System.Diagnostics;
using System.Runtime.InteropServices;
using Paxi.Node.Common;

namespace Paxi.Bench.Processes;

/// <summary>A child process that is killed when this process exits. Its last lines of output are kept.</summary>
internal sealed class ChildProcess : IAsyncDisposable
{
    private const int MaxRetainedLines = 10_000;
    private const int LinesInMessage = 20;
    private const int MaxLineLength = 2000;

    private readonly Process _process;
    private readonly Queue<string> _lines = new();
    private readonly Lock _lock = new();
    private readonly Action<string>? _onLine;

    private ChildProcess(string name, ProcessStartInfo start, Action<string>? onLine)
    {
        Name = name;
        _onLine = onLine;
        _process = new Process { StartInfo = start };
        _process.EnableRaisingEvents = true;
        _process.OutputDataReceived += (_, line) => Keep(line.Data, isOutput: true);
        _process.ErrorDataReceived += (_, line) => Keep(line.Data, isOutput: false);
    }

    /// <summary>The name for error messages.</summary>
    public string Name { get; }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public int ExitCode => _process.ExitCode;

    /// <summary>Completes when the process has exited, for any reason.</summary>
    public Task Exited => _process.WaitForExitAsync();

    /// <summary>The end of <see cref="Log"/>, for an error message.</summary>
    public IReadOnlyList<string> LastLines => [.. Log.TakeLast(LinesInMessage)];

    /// <summary>The retained lines of standard output and standard error.</summary>
    public IReadOnlyList<string> Log
    {
        get
        {
            lock (_lock)
            {
                return [.. _lines];
            }
        }
    }

    /// <summary>Starts a .NET program.</summary>
    /// <param name="assembly">A file in this program's directory, such as <c>paxi.dll</c>, or an absolute path.</param>
    /// <param name="onLine">Called for every line of standard output.</param>
    public static ChildProcess StartDotnet(string name, string assembly, IEnumerable<string> arguments, Action<string>? onLine = null) =>
        Start(name, DotnetHost(), [Path.Combine(AppContext.BaseDirectory, assembly), .. arguments], onLine);

    /// <exception cref="UsageException">There is no such program.</exception>
    public static ChildProcess Start(string name, string program, IEnumerable<string> arguments, Action<string>? onLine = null)
    {
        var start = new ProcessStartInfo(program)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        foreach (var argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        var child = new ChildProcess(name, start, onLine);
        try
        {
            child._process.Start();
        }
        catch (System.ComponentModel.Win32Exception fault)
        {
            throw new UsageException($"{program} cannot be started: {fault.Message.ReplaceLineEndings(" ")}");
        }

        var id = child.Id;
        Orphans.KillOnExit(id);
        child._process.Exited += (_, _) => Orphans.Forget(id);
        child._process.BeginOutputReadLine();
        child._process.BeginErrorReadLine();
        return child;
    }

    /// <summary>Writes a line to the process's standard input.</summary>
    public async Task WriteLineAsync(string line)
    {
        await _process.StandardInput.WriteLineAsync(line);
        await _process.StandardInput.FlushAsync();
    }

    /// <summary>Sends SIGTERM, and kills the process if it has not exited within the timeout.</summary>
    /// <returns>False if it had to be killed.</returns>
    public async Task<bool> StopAsync(TimeSpan timeout)
    {
        if (_process.HasExited)
        {
            return true;
        }

        using var timer = new CancellationTokenSource(timeout);
        try
        {
            _process.Signal(PosixSignal.SIGTERM);
            await _process.WaitForExitAsync(timer.Token);
            return true;
        }
        catch (Exception fault) when (fault is OperationCanceledException or PlatformNotSupportedException)
        {
            // Windows has no SIGTERM.
            Kill();
            return false;
        }
    }

    /// <summary>Kills the process and its descendants immediately.</summary>
    public void Kill()
    {
        try
        {
            _process.Kill(entireProcessTree: true);
        }
        catch (Exception gone) when (gone is InvalidOperationException or AggregateException)
        {
            // The process has already exited.
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            Kill();
            await _process.WaitForExitAsync();
        }

        _process.Dispose();
    }

    /// <summary>The <c>dotnet</c> of the runtime that runs this program.</summary>
    private static string DotnetHost()
    {
        // .../dotnet/shared/Microsoft.NETCore.App/11.0.0/
        var root = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        var host = Path.Combine(root, OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet");
        return File.Exists(host) ? host : "dotnet";
    }

    private void Keep(string? line, bool isOutput)
    {
        if (line is null)
        {
            return;
        }

        lock (_lock)
        {
            _lines.Enqueue(line.Length > MaxLineLength ? line[..MaxLineLength] : line);
            if (_lines.Count > MaxRetainedLines)
            {
                _lines.Dequeue();
            }
        }

        if (isOutput)
        {
            _onLine?.Invoke(line);
        }
    }
}
