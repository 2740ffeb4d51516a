using Akka.Dispatch;
using Paxi.Remoting.Scheduling;

namespace Paxi.Actors.Journal;

/// <summary>
/// The journal's writer thread, with a bounded queue of commits. It writes the queued commits as one batch, up to a
/// size limit, and then calls their callbacks in order. After the first error, all commits fail with that error.
/// </summary>
/// <remarks>
/// The thread also runs the actors that the callbacks wake (<see cref="InlineExecution"/>) until the next commit is
/// queued. A single vote thus goes from the disk to the socket without a context switch. Those actors may read or close
/// any journal, so waiting for a writer thread there could deadlock. <see cref="Flush"/> and <see cref="Dispose"/>
/// therefore write the queue on the calling thread.
/// </remarks>
internal sealed class JournalWriter : IDisposable, IRunnable
{
    /// <summary>Commits that may wait before a caller is blocked.</summary>
    public const int MaxQueued = 1024;

    /// <summary>The size of keys and values at which a write takes no further commit.</summary>
    public const long BytesPerWrite = 8 * 1024 * 1024;

    /// <summary>The time from a write to the deferred sync of the <see cref="SyncedMark"/>, under any load.</summary>
    public const int SyncDelaySeconds = 1;

    private readonly object _gate = new();

    /// <summary>
    /// Held from dequeuing commits to their last callback, and during the deferred sync. Acquire it before
    /// <see cref="_gate"/>.
    /// </summary>
    private readonly Lock _writing = new();
    private readonly Queue<Entry> _queue = new();
    private readonly List<Entry> _taken = [];
    private readonly List<IReadOnlyList<JournalWrite>> _writes = [];
    private readonly Action<IReadOnlyList<IReadOnlyList<JournalWrite>>> _write;
    private readonly Action _deferredSync;
    private readonly Thread _thread;
    private JournalException? _fault;
    private long _dirtySince;
    private bool _isDirty;
    private bool _closed;

    /// <param name="name">The name of the thread.</param>
    /// <param name="write">Writes and syncs a batch of commits, or throws <see cref="JournalException"/>.</param>
    /// <param name="deferredSync">
    /// The deferred sync. It runs about a second after a write, and on disposal. If it throws
    /// <see cref="JournalException"/>, later commits fail.
    /// </param>
    public JournalWriter(string name, Action<IReadOnlyList<IReadOnlyList<JournalWrite>>> write, Action deferredSync)
    {
        _write = write;
        _deferredSync = deferredSync;
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public void Add(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        var isOwnThread = Thread.CurrentThread == _thread;
        lock (_gate)
        {
            while (_queue.Count >= MaxQueued && !_closed && !isOwnThread && !_writing.IsHeldByCurrentThread)
            {
                Monitor.Wait(_gate);
            }

            if (!_closed)
            {
                _queue.Enqueue(new Entry(writes, done));
                if (isOwnThread)
                {
                    InlineExecution.CutShort();
                }
                else
                {
                    Monitor.PulseAll(_gate);
                }

                return;
            }
        }

        done(new JournalException("the journal is closed"));
    }

    /// <summary>
    /// Completes all queued commits. Inside a commit's callback it returns at once, because that commit is durable.
    /// </summary>
    public void Flush()
    {
        var isMore = !_writing.IsHeldByCurrentThread;
        while (isMore)
        {
            isMore = WriteWaiting();
        }
    }

    /// <summary>Writes the queued commits, and closes the writer. Do not call it from a commit's callback.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _closed = true;
            Monitor.PulseAll(_gate);
        }

        Flush();
        RunDeferredSync();
    }

    void IRunnable.Run() => WriteWaiting();

    void IThreadPoolWorkItem.Execute() => WriteWaiting();

    private void Run()
    {
        while (Wait())
        {
            InlineExecution.Run(this);
            if (_isDirty && JournalClock.SecondsSince(_dirtySince) >= SyncDelaySeconds)
            {
                RunDeferredSync();
            }
        }
    }

    /// <summary>Waits until a commit is queued or the deferred sync may be due. Returns false when closed.</summary>
    private bool Wait()
    {
        lock (_gate)
        {
            if (_queue.Count == 0 && !_closed)
            {
                // A wait may end a moment early.
                var left = TimeSpan.FromSeconds(
                    Math.Max(0.001, SyncDelaySeconds - JournalClock.SecondsSince(_dirtySince)));
                Monitor.Wait(_gate, _isDirty ? left : Timeout.InfiniteTimeSpan);
            }

            return !_closed;
        }
    }

    /// <summary>Writes one batch and calls its callbacks. Returns false if the queue was empty.</summary>
    private bool WriteWaiting()
    {
        lock (_writing)
        {
            if (!Take())
            {
                return false;
            }

            var fault = Write();
            foreach (var entry in _taken)
            {
                entry.Done(fault);
            }

            _taken.Clear();
            _writes.Clear();
            return true;
        }
    }

    private bool Take()
    {
        lock (_gate)
        {
            var wasFull = _queue.Count >= MaxQueued;
            var bytes = 0L;
            _taken.Clear();
            while (_queue.Count > 0 && bytes < BytesPerWrite)
            {
                var entry = _queue.Dequeue();
                bytes += JournalRecord.Size(entry.Writes);
                _taken.Add(entry);
            }

            if (wasFull)
            {
                Monitor.PulseAll(_gate);
            }

            return _taken.Count > 0;
        }
    }

    private JournalException? Write()
    {
        if (_fault is not null)
        {
            return _fault;
        }

        _writes.Clear();
        foreach (var entry in _taken)
        {
            if (entry.Writes.Count > 0)
            {
                _writes.Add(entry.Writes);
            }
        }

        try
        {
            if (_writes.Count > 0)
            {
                _write(_writes);
                MarkDirty();
            }
        }
        catch (JournalException fault)
        {
            _fault = fault;
        }
        catch (Exception cause)
        {
            _fault = new JournalException(
                $"the journal cannot write any more: {JournalDirectory.OneLine(cause.Message)}", cause);
        }

        return _fault;
    }

    /// <summary>
    /// Schedules the deferred sync. If another thread has written, the writer thread may be waiting without a timeout,
    /// so it is woken.
    /// </summary>
    private void MarkDirty()
    {
        if (!_isDirty)
        {
            lock (_gate)
            {
                (_dirtySince, _isDirty) = (JournalClock.Now, true);
                Monitor.PulseAll(_gate);
            }
        }
    }

    private void RunDeferredSync()
    {
        lock (_writing)
        {
            var isDue = _isDirty && _fault is null;
            _isDirty = false;
            try
            {
                if (isDue)
                {
                    _deferredSync();
                }
            }
            catch (JournalException fault)
            {
                _fault = fault;
            }
        }
    }

    private readonly record struct Entry(IReadOnlyList<JournalWrite> Writes, Action<JournalException?> Done);
}
