using Akka.Dispatch;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Journal;

/// <summary>
/// The thread that writes and syncs commits, one at a time. <see cref="JournalActor"/> groups requests into commits and
/// has one in flight, so at most one commit waits here. After the first fault, every later commit fails with it.
/// </summary>
/// <remarks>
/// The thread runs the work that follows from a commit itself (<see cref="InlineExecution"/>) until the next commit
/// arrives, so a single vote gets from the disk to the socket without a context switch. That work may read or close any
/// journal. Therefore nobody waits for the thread: a caller that needs the waiting commit to end writes it itself.
/// </remarks>
internal sealed class JournalWriter : IDisposable, IRunnable
{
    /// <summary>The time between a write and the next checkpoint.</summary>
    private const int CheckpointSeconds = 1;

    private readonly object _gate = new();

    /// <summary>Held during a commit and its callback, and during a checkpoint. Taken before the gate.</summary>
    private readonly Lock _writing = new();
    private readonly Action<IReadOnlyList<JournalWrite>> _write;
    private readonly Action _checkpoint;
    private readonly Thread _thread;
    private (IReadOnlyList<JournalWrite> Writes, Action<JournalException?> Done)? _waiting;
    private JournalException? _fault;
    private long _dirtySince;
    private bool _isDirty;
    private bool _isClosed;

    /// <param name="name">The name of the thread.</param>
    /// <param name="write">Makes the writes durable, or throws <see cref="JournalException"/>.</param>
    /// <param name="checkpoint">Called about a second after a write, and when closing. It fails like a write.</param>
    public JournalWriter(string name, Action<IReadOnlyList<JournalWrite>> write, Action checkpoint)
    {
        (_write, _checkpoint) = (write, checkpoint);
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    /// <summary>If another commit is still waiting for the thread, the caller writes that one first.</summary>
    public void Add(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_isClosed)
                {
                    break;
                }

                if (_waiting is null)
                {
                    _waiting = (writes, done);
                    if (Thread.CurrentThread == _thread)
                    {
                        InlineExecution.CutShort();
                    }
                    else
                    {
                        Monitor.Pulse(_gate);
                    }

                    return;
                }
            }

            WriteWaiting();
        }

        done(new JournalException("the journal is closed"));
    }

    /// <summary>Returns when all commits have ended, or at once if it is called by a commit's callback.</summary>
    public void Flush()
    {
        var isMore = !_writing.IsHeldByCurrentThread;
        while (isMore)
        {
            isMore = WriteWaiting();
        }
    }

    /// <summary>Writes the waiting commit, and nothing after it. A commit's callback must not call this.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            Monitor.Pulse(_gate);
        }

        Flush();
        Checkpoint();
    }

    void IRunnable.Run() => WriteWaiting();

    void IThreadPoolWorkItem.Execute() => WriteWaiting();

    private void Run()
    {
        while (Wait())
        {
            InlineExecution.Run(this);
            if (_isDirty && JournalClock.SecondsSince(_dirtySince) >= CheckpointSeconds)
            {
                Checkpoint();
            }
        }
    }

    /// <summary>Waits for a commit, or until a checkpoint may be due. Returns false if the writer is closed.</summary>
    private bool Wait()
    {
        lock (_gate)
        {
            if (_waiting is null && !_isClosed)
            {
                // A wait may end a moment early.
                var seconds = Math.Max(0.001, CheckpointSeconds - JournalClock.SecondsSince(_dirtySince));
                Monitor.Wait(_gate, _isDirty ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan);
            }

            return !_isClosed;
        }
    }

    /// <summary>Returns false if no commit was waiting.</summary>
    private bool WriteWaiting()
    {
        lock (_writing)
        {
            (IReadOnlyList<JournalWrite> Writes, Action<JournalException?> Done)? commit;
            lock (_gate)
            {
                (commit, _waiting) = (_waiting, null);
            }

            commit?.Done(Write(commit.Value.Writes));
            return commit is not null;
        }
    }

    private JournalException? Write(IReadOnlyList<JournalWrite> writes)
    {
        try
        {
            if (_fault is null && writes.Count > 0)
            {
                _write(writes);
                MarkDirty();
            }
        }
        catch (Exception cause)
        {
            _fault = cause as JournalException ?? new JournalException(
                $"the journal cannot write any more: {JournalDirectory.OneLine(cause.Message)}", cause);
        }

        return _fault;
    }

    /// <summary>If another thread has written, the writer's thread may be waiting without a timeout.</summary>
    private void MarkDirty()
    {
        if (!_isDirty)
        {
            lock (_gate)
            {
                (_dirtySince, _isDirty) = (JournalClock.Now, true);
                Monitor.Pulse(_gate);
            }
        }
    }

    private void Checkpoint()
    {
        lock (_writing)
        {
            var isDue = _isDirty && _fault is null;
            _isDirty = false;
            try
            {
                if (isDue)
                {
                    _checkpoint();
                }
            }
            catch (JournalException fault)
            {
                _fault = fault;
            }
        }
    }
}
