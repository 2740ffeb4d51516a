using System.Diagnostics;
using System.Globalization;

namespace Paxi.Bench.Processes;

/// <summary>
/// Kills child processes and removes temporary directories even if this process is killed (SIGKILL, out of memory). A
/// shell reads their IDs and paths from a pipe that only this process holds open, and cleans up when the pipe closes.
/// This does nothing on Windows. <see cref="ProcessStartInfo.KillOnParentExit"/> cannot replace it, because that is not
/// available on macOS, and removes no directories.
/// </summary>
internal static class Orphans
{
    // A raw string has the line endings of its source file, and the shell accepts only LF.
    private static readonly string Script = """
        trap '' INT TERM HUP
        exec >/dev/null 2>&1
        left=' '
        places='
        '
        while read -r verb what; do
          case $verb in
            +) left="$left$what ";;
            -) case $left in *" $what "*) left="${left%% $what *} ${left#* $what }";; esac;;
            d) places="$places$what
        ";;
          esac
        done
        for id in $left; do kill -9 "$id"; done
        set -f
        IFS='
        '
        for place in $places; do
          # Whoever was killed may be at its last write.
          for attempt in 1 2 3 4 5; do
            rm -rf "$place" && break
            sleep 0.2
          done
        done
        """.ReplaceLineEndings("\n");

    private static readonly Lock _lock = new();
    private static Process? _shell;

    /// <summary>Registers a process to be killed when this one exits.</summary>
    public static void KillOnExit(int id) => Send('+', Text(id));

    /// <summary>Unregisters a process that has exited, because its ID may be reused.</summary>
    public static void Forget(int id) => Send('-', Text(id));

    /// <summary>Registers a directory to be removed when this process exits.</summary>
    /// <param name="directory">The absolute path of a directory that no other program uses.</param>
    public static void RemoveOnExit(string directory) => Send('d', directory);

    private static string Text(int id) => id.ToString(CultureInfo.InvariantCulture);

    private static void Send(char action, string what)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        lock (_lock)
        {
            try
            {
                _shell ??= Process.Start(new ProcessStartInfo("/bin/sh", ["-c", Script]) { RedirectStandardInput = true, UseShellExecute = false })!;
                _shell.StandardInput.WriteLine($"{action} {what}");
                _shell.StandardInput.Flush();
            }
            catch (Exception fault) when (fault is IOException or System.ComponentModel.Win32Exception)
            {
                Console.Error.WriteLine("paxi-bench: child processes will keep running if this program is killed, "
                    + $"because /bin/sh failed: {fault.Message.ReplaceLineEndings(" ")}");
            }
        }
    }
}
