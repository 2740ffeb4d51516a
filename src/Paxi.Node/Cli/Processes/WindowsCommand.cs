using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Paxi.Node.Cli;

/// <summary>A command on Windows. Only the command itself is waited for.</summary>
internal sealed class WindowsCommand : IRunningCommand
{
    private const int FileNotFound = 2;

    /// <summary>Limits the wait for the last output, because a surviving child may keep the pipe open.</summary>
    private static readonly TimeSpan OutputTimeout = TimeSpan.FromSeconds(1);

    private readonly Process _process;

    /// <exception cref="Win32Exception">It cannot be started.</exception>
    public WindowsCommand(string[] words, Dictionary<string, string> environment, CommandStreams streams)
    {
        var file = CommandPath.Candidates(words[0]).FirstOrDefault() ?? throw new Win32Exception(FileNotFound);
        var start = new ProcessStartInfo(file, words.Skip(1))
        {
            RedirectStandardInput = streams.HasEmptyInput,
            RedirectStandardOutput = streams.OutputToError,
        };
        start.Environment.Clear();
        foreach (var (name, value) in environment)
        {
            start.Environment[name] = value;
        }

        _process = Process.Start(start)!;
        if (streams.HasEmptyInput)
        {
            _process.StandardInput.Close();
        }

        Ended = WaitAsync(streams.OutputToError);
    }

    public Task<int> Ended { get; }

    public bool IsOverdue => false;

    public void MoveDeadline(long deadline)
    {
        // There is no watchdog.
    }

    public void Forward(PosixSignal signal)
    {
        // The console sends its events to all attached processes.
    }

    public void Kill() => ProcessTree.KillAttached(_process.Id);

    public void Dispose() => _process.Dispose();

    private async Task<int> WaitAsync(bool outputToError)
    {
        var copying = outputToError
            ? _process.StandardOutput.BaseStream.CopyToAsync(Console.OpenStandardError())
            : Task.CompletedTask;
        await _process.WaitForExitAsync();
        await copying.WaitAsync(OutputTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _process.ExitCode;
    }
}
