using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Paxi.Node.Cli;

/// <summary>
/// A command on Linux or macOS. It stays in the process group of this process, so the terminal and the shell's job
/// control treat both as one job. On Linux this process becomes a subreaper: orphaned descendants become its children,
/// also from another session, so it can wait for them and find them. It must start no other child meanwhile.
/// </summary>
internal sealed class UnixCommand : IRunningCommand
{
    private readonly Lock _gate = new();
    private readonly bool _tracksDescendants = ProcessTree.IsVisible;

    /// <summary>
    /// Descendants from before the command, such as <c>tee</c> in <c>exec paxi lock ... &gt; &gt;(tee log)</c>.
    /// Waiting for that one would never end. The watchdog is one of them.
    /// </summary>
    private readonly HashSet<int> _unrelated = [];

    /// <summary>The signals that were forwarded to the command while it ran.</summary>
    private readonly HashSet<int> _forwarded = [];
    private readonly byte[] _childSignalAction;
    private readonly byte[]? _terminal;
    private readonly int _id;
    private readonly DeadlineTimer? _deadline;
    private CommandWatchdog? _watchdog;
    private volatile bool _hasExited;

    /// <param name="resetsTerminal">Whether this process has changed the terminal, as its shell does.</param>
    /// <param name="deadline">When the watchdog kills the command, in ticks of the machine's clock.</param>
    /// <exception cref="Win32Exception">It cannot be started.</exception>
    public UnixCommand(
        string[] words, Dictionary<string, string> environment, CommandStreams streams, bool resetsTerminal,
        long deadline)
    {
        // The runtime's handler takes every exit status if this is process 1 or was started with SIGCHLD ignored.
        _childSignalAction = Libc.SetChildSignalAction(null);
        if (resetsTerminal && InheritedState.Terminal is { } original)
        {
            _terminal = Libc.ReadTerminal();
            Libc.WriteTerminal(original);
        }

        try
        {
            if (_tracksDescendants)
            {
                _unrelated = [.. ProcessTree.Descendants(_unrelated)];
                _deadline = new DeadlineTimer(deadline);
                _watchdog = CommandWatchdog.Start(_deadline, _unrelated);
                if (_watchdog is { Marker: var marker })
                {
                    environment = new(environment) { [marker.Key] = marker.Value };
                    _unrelated.Add(_watchdog.Id);
                }

                Libc.SetSubreaper(true);
            }

            _id = Start(words, [.. environment.Select(static entry => $"{entry.Key}={entry.Value}")], streams);
            _watchdog?.CommandStarted(_id);
        }
        catch (Win32Exception)
        {
            Dispose();
            throw;
        }

        Ended = Task.Factory.StartNew(
            Wait, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    public Task<int> Ended { get; }

    public bool IsOverdue => _deadline?.HasExpired == true;

    public void MoveDeadline(long deadline) => _deadline?.MoveTo(deadline);

    public void Forward(PosixSignal signal)
    {
        var number = signal switch
        {
            PosixSignal.SIGHUP => Libc.SigHup,
            PosixSignal.SIGINT => Libc.SigInt,
            PosixSignal.SIGQUIT => Libc.SigQuit,
            PosixSignal.SIGTERM => Libc.SigTerm,
            _ => (int)signal,
        };

        // The terminal has already signaled our process group.
        var isFromTerminal = number is Libc.SigInt or Libc.SigQuit && Libc.IsInForeground();
        lock (_gate)
        {
            if (_hasExited)
            {
                Processes().FindAll(id => !isFromTerminal || !Libc.IsInOwnGroup(id))
                    .ForEach(id => Libc.Signal(id, number));
            }
            else if (!isFromTerminal)
            {
                // The command decides what the signal means for its children: it may reload, or let a step finish.
                _forwarded.Add(number);
                Libc.Signal(_id, number);
            }
        }
    }

    public void Kill()
    {
        if (_tracksDescendants)
        {
            Processes().ForEach(static id => Libc.Signal(id, Libc.SigKill));
        }
        else if (!_hasExited)
        {
            ProcessTree.KillAttached(_id);
        }
    }

    public void Dispose()
    {
        DismissWatchdog();
        _deadline?.Dispose();
        if (_tracksDescendants)
        {
            Libc.SetSubreaper(false);
        }

        if (_terminal is not null)
        {
            Libc.WriteTerminal(_terminal);
        }

        Libc.SetChildSignalAction(_childSignalAction);
    }

    /// <summary>Follows the rules of <c>execvp</c>.</summary>
    private static int Start(string[] words, string[] environment, CommandStreams streams)
    {
        using var empty = streams.HasEmptyInput ? File.OpenHandle("/dev/null", share: FileShare.ReadWrite) : null;
        (int, int)[] input = empty is null ? [] : [((int)empty.DangerousGetHandle(), 0)];
        (int, int)[] redirections = streams.OutputToError ? [.. input, (2, 1)] : input;
        var error = Libc.NoSuchFile;
        foreach (var file in CommandPath.Candidates(words[0]))
        {
            error = Libc.Spawn(file, words, environment, redirections, out var id);
            if (error == Libc.NotExecutableFormat)
            {
                // A script without a "#!" line.
                error = Libc.Spawn("/bin/sh", ["sh", "--", file, .. words[1..]], environment, redirections, out id);
            }

            if (error == 0)
            {
                return id;
            }

            if (error is not (Libc.NoSuchFile or Libc.PermissionDenied))
            {
                break;
            }
        }

        throw new Win32Exception(error);
    }

    private List<int> Processes()
    {
        lock (_gate)
        {
            return _tracksDescendants ? ProcessTree.Descendants(_unrelated) : _hasExited ? [] : [_id];
        }
    }

    private int Wait()
    {
        var exitStatus = 0;
        while (Libc.Wait(_tracksDescendants ? Libc.AnyChild : _id) is var (id, status))
        {
            lock (_gate)
            {
                if (id == _id && !_hasExited)
                {
                    (exitStatus, _hasExited) = (status, true);
                    _watchdog?.CommandExited();
                    StopDescendants(status);
                }

                _watchdog?.ChildExited(id);
                _unrelated.Remove(id);
                if (_hasExited && _unrelated.Count > 0 && Processes().Count == 0)
                {
                    DismissWatchdog();

                    // Without unrelated children, the kernel reports when none is left, even if /proc hides some.
                    if (_unrelated.Count > 0)
                    {
                        break;
                    }
                }
            }
        }

        return exitStatus;
    }

    private void DismissWatchdog()
    {
        lock (_gate)
        {
            if (_watchdog is not null)
            {
                _unrelated.Remove(_watchdog.Id);
                _watchdog.Dispose();
                _watchdog = null;
            }
        }
    }

    /// <summary>Passes on a forwarded signal that ended the command, or else a forwarded SIGTERM.</summary>
    private void StopDescendants(int exitStatus)
    {
        var signal = _forwarded.Contains(exitStatus - 128) ? exitStatus - 128 : Libc.SigTerm;
        if (_forwarded.Contains(signal))
        {
            Processes().ForEach(id => Libc.Signal(id, signal));
        }
    }
}
