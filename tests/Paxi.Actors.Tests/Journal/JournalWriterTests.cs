using System.Collections.Concurrent;
using Paxi.Actors.Journal;
using Paxi.Actors.Tests.Scheduling;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

/// <summary>
/// The writer thread runs the work that a commit's callback schedules inline. That work may flush or close the journal,
/// or wait for another thread that does, without a deadlock.
/// </summary>
public sealed class JournalWriterTests : IDisposable
{
    private const string Name = "journal writer";
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<string> _events = new();
    private readonly JournalWriter _writer;

    public JournalWriterTests() => _writer = new JournalWriter(
        Name,
        commits => _events.Enqueue($"write {string.Join(' ', commits.Select(static writes => writes[0].Table))}"),
        () => _events.Enqueue("deferred sync"));

    private IEnumerable<string> CommitEvents => _events.Where(static one => one != "deferred sync");

    public void Dispose() => _writer.Dispose();

    [Fact]
    public async Task Work_after_a_single_commit_runs_on_the_writer_thread() =>
        Assert.Equal(Name, await AfterCommit(static () => Thread.CurrentThread.Name));

    [Fact]
    public async Task A_new_commit_moves_the_remaining_inline_work_to_the_thread_pool()
    {
        var isPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await AfterCommit(() =>
        {
            SocketThread.Turn(() => isPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
            Add(2);
            return true;
        });
        Assert.True(await isPool.Task.WaitAsync(TestTimeout));
    }

    [Fact]
    public async Task Inline_work_can_flush_its_own_commit()
    {
        var seen = await AfterCommit(() =>
        {
            Add(2);
            _writer.Flush();
            return CommitEvents.ToArray();
        });
        Assert.Equal(["write 1", "write 2", "done 2"], seen);
    }

    [Fact]
    public async Task Inline_work_can_close_the_journal()
    {
        var seen = await AfterCommit(() =>
        {
            Add(2);
            _writer.Dispose();
            Add(3);
            return _events.ToArray();
        });
        Assert.Equal(["write 1", "write 2", "done 2", "deferred sync", "the journal is closed"], seen);
    }

    [Fact]
    public async Task Another_thread_can_flush_while_inline_work_blocks_the_writer_thread()
    {
        var seen = await AfterCommit(() =>
        {
            SocketThread.Run(() =>
            {
                Add(2);
                _writer.Flush();
            });
            return CommitEvents.ToArray();
        });
        Assert.Equal(["write 1", "write 2", "done 2"], seen);
    }

    [Fact]
    public void Commits_complete_in_order_whichever_thread_writes_them()
    {
        const int count = 5000;
        var ended = new List<int>();
        for (var number = 0; number < count; number++)
        {
            var own = number;
            _writer.Add(Writes(1), _ => ended.Add(own));
            if (number % 7 == 0)
            {
                _writer.Flush();
                Assert.Equal(number + 1, ended.Count);
            }
        }

        _writer.Dispose();
        Assert.Equal(Enumerable.Range(0, count), ended);
        Assert.Equal("deferred sync", _events.Last());
    }

    [Fact]
    public async Task The_deferred_sync_runs_without_a_further_commit()
    {
        var synced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var writer = new JournalWriter(Name, static _ => { }, () => synced.TrySetResult());
        writer.Add(Writes(1), static _ => { });
        writer.Flush();
        Assert.Same(synced.Task, await Task.WhenAny(synced.Task, Task.Delay(TestTimeout)));
    }

    private static JournalWrite[] Writes(byte table) => [JournalWrite.Put(table, new byte[1], new byte[1])];

    private void Add(byte table) =>
        _writer.Add(Writes(table), fault => _events.Enqueue(fault?.Message ?? $"done {table}"));

    /// <summary>Runs the work inline after a commit, like an idle role that receives the confirmation.</summary>
    private Task<T> AfterCommit<T>(Func<T> work)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _writer.Add(Writes(1), _ => SocketThread.Turn(() => result.SetResult(work())));
        return result.Task.WaitAsync(TestTimeout);
    }
}
