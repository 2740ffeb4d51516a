using System.ComponentModel;
using System.Globalization;
using System.IO.Pipes;
using System.Text;

namespace Paxi.Node.Cli;

/// <summary>
/// A shell that kills a command and its descendants if this process dies, even of SIGKILL, or is suspended until the
/// lock's deadline. It waits for the end of a pipe that only this process can write to, and for a
/// <see cref="DeadlineTimer"/>. It needs <see cref="ProcessTree.IsVisible"/>.
/// </summary>
/// <remarks>
/// PR_SET_PDEATHSIG would kill a script, but not the program that the script is running. The command's process group
/// cannot be killed either, because it may include the caller.
/// </remarks>
internal sealed class CommandWatchdog : IDisposable
{
    // $1 is the marker, and $2 lists the children of this process that do not belong to the command. Each line of
    // input is the command's process ID, or empty after the command has exited. File descriptor 3 is the timer.
    // The script suspends processes until it finds no more, because killing a parent first would hide its children.
    // A raw string has the line endings of its source file, and the shell accepts only LF.
    private static readonly string Script = """
        trap '' HUP INT QUIT TERM USR1 USR2
        exec >/dev/null 2>&1
        cd /proc || exit
        marker=$1 unrelated="|$$|$2|" found=
        finish() {
          trap '' ALRM
          stopped=none round=0
          while [ $((round += 1)) -le 100 ]; do
            before=$stopped
            for file in $found; do
              id=${file%/*}
              case "$stopped$unrelated" in *"|$id|"*) ;; *) kill -STOP "$id" && stopped="$stopped|$id" ;; esac
            done
            [ $round -gt 1 ] && [ "$stopped" = "$before" ] && break
            found=$(grep -lF "$marker" [0-9]*/environ; grep -lE "^PPid:.($PPID|$stopped)\$" [0-9]*/status)
          done
          IFS='|'
          kill -KILL ${stopped#none|}
          kill -KILL 0
        }
        trap finish ALRM
        { dd bs=8 count=1 <&3 && kill -ALRM $$; } &
        while read -r line; do found=$line; done
        finish
        """.ReplaceLineEndings("\n");

    // The read end stays open here too, so a write succeeds even if the shell was killed.
    private readonly AnonymousPipeServerStream _pipe = new(PipeDirection.Out, HandleInheritability.None);
    private bool _hasExited;

    private CommandWatchdog()
    {
    }

    /// <summary>The process ID of the shell, which is a child of this process.</summary>
    public int Id { get; private set; }

    /// <summary>The entry to add to the command's environment. It identifies descendants that are orphans.</summary>
    public KeyValuePair<string, string> Marker { get; } = new("PAXI_LOCK_RUN", Guid.NewGuid().ToString("N"));

    /// <summary>Returns null on a system without a usable <c>/bin/sh</c>.</summary>
    /// <param name="unrelated">The descendants of this process that must not be killed.</param>
    /// <exception cref="Win32Exception">The system cannot start another process.</exception>
    public static CommandWatchdog? Start(DeadlineTimer deadline, IEnumerable<int> unrelated)
    {
        var watchdog = new CommandWatchdog();
        var marker = $"{watchdog.Marker.Key}={watchdog.Marker.Value}";

        // In its own process group, the shell survives a signal to the whole job.
        var error = Libc.Spawn(
            "/bin/sh",
            ["sh", "-c", Script, "lock-watchdog", marker, string.Join('|', unrelated)],
            [$"PATH=/usr/bin:/bin:{Environment.GetEnvironmentVariable("PATH")}"],
            [((int)watchdog._pipe.ClientSafePipeHandle.DangerousGetHandle(), 0), (deadline.Descriptor, 3)],
            out var id,
            startsGroup: true);
        if (error != 0)
        {
            watchdog.ClosePipe();
            return error is Libc.NoSuchFile or Libc.PermissionDenied ? null : throw new Win32Exception(error);
        }

        watchdog.Id = id;
        return watchdog;
    }

    /// <summary>Lets the shell find a command that clears its environment.</summary>
    public void CommandStarted(int id) => Send(id.ToString(CultureInfo.InvariantCulture));

    /// <summary>Withdraws the command's process ID, which another process may get now.</summary>
    public void CommandExited() => Send("");

    /// <summary>Notes that a child was reaped. If that was the shell, another process may get its ID now.</summary>
    public void ChildExited(int id)
    {
        if (id == Id && !_hasExited)
        {
            // Its children would otherwise count as orphans of the command.
            EndGroup();
        }
    }

    /// <summary>Ends the shell, even if it is suspended, before it can see the end of the pipe.</summary>
    public void Dispose()
    {
        if (!_hasExited)
        {
            EndGroup();
        }

        ClosePipe();
    }

    /// <summary>Kills and reaps the shell and its children, which this process inherits as a subreaper.</summary>
    private void EndGroup()
    {
        _hasExited = true;
        Libc.Signal(-Id, Libc.SigKill);
        while (Libc.Wait(-Id) is not null)
        {
        }
    }

    private void Send(string line) => _pipe.Write(Encoding.ASCII.GetBytes(line + "\n"));

    private void ClosePipe()
    {
        _pipe.DisposeLocalCopyOfClientHandle();
        _pipe.Dispose();
    }
}
