using Akka.Dispatch;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Journal;

/// <summary>
/// A thread with a bounded queue of commits: takes everything that waits, up to a size, writes it in one go, and then ends each commit in order. The
/// first fault is kept, and ends every later commit.
/// </summary>
/// <remarks>
/// What the end of a commit causes, the thread does itself, in a turn (<see cref="InlineExecution"/>) that lasts until
/// there is the next one to write: so a lone vote goes from the disk to the socket without a wake-up. Whatever runs in
/// that turn may read or close this journal or another one. So nobody waits for the thread: who needs the queue empty
/// writes it.
/// </remarks>
internal sealed class JournalWriter : IDisposable, IRunnable
{
    /// <summary>Commits that may wait before a caller is blocked.</summary>
    public const int LongestQueue = 1024;

    /// <summary>The size of keys and values at which a write takes no further commit.</summary>
    public const long BytesPerWrite = 8 * 1024 * 1024;

    /// <summary>How long what was written may stay unsettled, in seconds, while commits come or do not come.</summary>
    public const int SettleSeconds = 1;

    private readonly object _gate = new();

    /// <summary>Held from the taking of commits to their end, and while settling; taken before <see cref="_gate"/>.</summary>
    private readonly Lock _writing = new();
    private readonly Queue<Entry> _queue = new();
    private readonly List<Entry> _taken = [];
    private readonly List<IReadOnlyList<JournalWrite>> _writes = [];
    private readonly Action<IReadOnlyList<IReadOnlyList<JournalWrite>>> _write;
    private readonly Action _settle;
    private readonly Thread _thread;
    private JournalException? _fault;
    private long _unsettledSince;
    private bool _unsettled;
    private bool _closed;

    /// <param name="name">The thread's.</param>
    /// <param name="write">Makes commits durable together; throws <see cref="JournalException"/> when it cannot.</param>
    /// <param name="settle">Called about a second after a write, and at the end; a <see cref="JournalException"/> counts as one of a write.</param>
    public JournalWriter(string name, Action<IReadOnlyList<IReadOnlyList<JournalWrite>>> write, Action settle)
    {
        _write = write;
        _settle = settle;
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public void Add(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        var isOwnThread = Thread.CurrentThread == _thread;
        lock (_gate)
        {
            while (_queue.Count >= LongestQueue && !_closed && !isOwnThread && !_writing.IsHeldByCurrentThread)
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

    /// <summary>Returns when everything that was added has ended. Called by a commit's end it does not wait: that commit is durable.</summary>
    public void Flush()
    {
        var isMore = !_writing.IsHeldByCurrentThread;
        while (isMore)
        {
            isMore = WriteWaiting();
        }
    }

    /// <summary>Writes what waits; nothing is written or settled afterwards. Not to be called by a commit's end.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _closed = true;
            Monitor.PulseAll(_gate);
        }

        Flush();
        Settle();
    }

    void IRunnable.Run() => WriteWaiting();

    void IThreadPoolWorkItem.Execute() => WriteWaiting();

    private void Run()
    {
        while (Wait())
        {
            InlineExecution.Run(this);
            if (_unsettled && JournalClock.SecondsSince(_unsettledSince) >= SettleSeconds)
            {
                Settle();
            }
        }
    }

    /// <summary>Until there are commits, or it may be time to settle; false when the queue is closed.</summary>
    private bool Wait()
    {
        lock (_gate)
        {
            if (_queue.Count == 0 && !_closed)
            {
                // A wait may end a moment early.
                var left = TimeSpan.FromSeconds(
                    Math.Max(0.001, SettleSeconds - JournalClock.SecondsSince(_unsettledSince)));
                Monitor.Wait(_gate, _unsettled ? left : Timeout.InfiniteTimeSpan);
            }

            return !_closed;
        }
    }

    /// <summary>One write, and the ends of its commits; false when nothing waited.</summary>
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
            var wasFull = _queue.Count >= LongestQueue;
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
                Unsettle();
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

    /// <summary>The thread may sleep without a limit, when somebody else has written.</summary>
    private void Unsettle()
    {
        if (!_unsettled)
        {
            lock (_gate)
            {
                (_unsettledSince, _unsettled) = (JournalClock.Now, true);
                Monitor.PulseAll(_gate);
            }
        }
    }

    private void Settle()
    {
        lock (_writing)
        {
            var isDue = _unsettled && _fault is null;
            _unsettled = false;
            try
            {
                if (isDue)
                {
                    _settle();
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
