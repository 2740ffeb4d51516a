using Akka.Dispatch;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Journal;

/// <summary>
/// The journal's writer thread, with a bounded queue of commits. It writes the queued commits as one batch, up to a
/// size limit, and then calls their callbacks in order. After the first error, all commits fail with that error.
/// <para>
/// Every commit is synced before its callback. Only the <see cref="SyncedMark"/> is synced later. It is a separate file
/// that counts the commits, so that a restart can detect a disk that has lost some.
/// </para>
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

    /// <summary>The time from a write to the sync of the <see cref="SyncedMark"/>, under any load.</summary>
    public const int SyncDelaySeconds = 1;

    private readonly object _gate = new();

    /// <summary>
    /// Held from dequeuing commits to their last callback, and during the mark's sync. Acquire it before
    /// <see cref="_gate"/>.
    /// </summary>
    private readonly Lock _writing = new();
    private readonly Queue<Entry> _queue = new();
    private readonly List<Entry> _batch = [];
    private readonly List<IReadOnlyList<JournalWrite>> _writes = [];
    private readonly Action<IReadOnlyList<IReadOnlyList<JournalWrite>>> _writeAndSync;
    private readonly Action _syncMark;
    private readonly Thread _thread;
    private JournalException? _fault;
    private long _markDirtySince;
    private bool _isMarkDirty;
    private bool _closed;

    /// <param name="name">The name of the thread.</param>
    /// <param name="write">Writes and syncs a batch of commits, or throws <see cref="JournalException"/>.</param>
    /// <param name="syncMark">
    /// Syncs the mark. It runs about a second after a write, and on disposal. If it throws
    /// <see cref="JournalException"/>, later commits fail.
    /// </param>
    public JournalWriter(string name, Action<IReadOnlyList<IReadOnlyList<JournalWrite>>> write, Action syncMark)
    {
        _writeAndSync = write;
        _syncMark = syncMark;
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
                    // An actor on the writer thread added this commit. The thread must stop running actors to write it.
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
        var hasMore = !_writing.IsHeldByCurrentThread;
        while (hasMore)
        {
            hasMore = WriteWaiting();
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
        SyncMark();
    }

    void IRunnable.Run() => WriteWaiting();

    void IThreadPoolWorkItem.Execute() => WriteWaiting();

    private void Run()
    {
        while (Wait())
        {
            InlineExecution.Run(this);
            if (_isMarkDirty && JournalClock.SecondsSince(_markDirtySince) >= SyncDelaySeconds)
            {
                SyncMark();
            }
        }
    }

    /// <summary>Waits until a commit is queued or the mark's sync may be due. Returns false when closed.</summary>
    private bool Wait()
    {
        lock (_gate)
        {
            if (_queue.Count == 0 && !_closed)
            {
                // A wait may end a moment early.
                var left = TimeSpan.FromSeconds(
                    Math.Max(0.001, SyncDelaySeconds - JournalClock.SecondsSince(_markDirtySince)));
                Monitor.Wait(_gate, _isMarkDirty ? left : Timeout.InfiniteTimeSpan);
            }

            return !_closed;
        }
    }

    /// <summary>Writes one batch and calls its callbacks. Returns false if the queue was empty.</summary>
    private bool WriteWaiting()
    {
        lock (_writing)
        {
            if (!DequeueBatch())
            {
                return false;
            }

            var fault = WriteBatch();
            foreach (var entry in _batch)
            {
                entry.Done(fault);
            }

            _batch.Clear();
            _writes.Clear();
            return true;
        }
    }

    private bool DequeueBatch()
    {
        lock (_gate)
        {
            var wasFull = _queue.Count >= MaxQueued;
            var bytes = 0L;
            _batch.Clear();
            while (_queue.Count > 0 && bytes < BytesPerWrite)
            {
                var entry = _queue.Dequeue();
                bytes += JournalRecord.Size(entry.Writes);
                _batch.Add(entry);
            }

            if (wasFull)
            {
                Monitor.PulseAll(_gate);
            }

            return _batch.Count > 0;
        }
    }

    private JournalException? WriteBatch()
    {
        if (_fault is not null)
        {
            return _fault;
        }

        _writes.Clear();
        foreach (var entry in _batch)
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
                _writeAndSync(_writes);
                ScheduleMarkSync();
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
    /// Schedules the mark's sync. If another thread has written, the writer thread may be waiting without a timeout,
    /// so it is woken.
    /// </summary>
    private void ScheduleMarkSync()
    {
        if (!_isMarkDirty)
        {
            lock (_gate)
            {
                (_markDirtySince, _isMarkDirty) = (JournalClock.Now, true);
                Monitor.PulseAll(_gate);
            }
        }
    }

    private void SyncMark()
    {
        lock (_writing)
        {
            var isDue = _isMarkDirty && _fault is null;
            _isMarkDirty = false;
            try
            {
                if (isDue)
                {
                    _syncMark();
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
