using System.Collections.Concurrent;
using Paxi.Actors.Journal;
using Paxi.Actors.Tests.Scheduling;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

/// <summary>The journal's thread does what the end of a commit causes, and nobody depends on its coming back from that.</summary>
public sealed class JournalWriterTests : IDisposable
{
    private const string Name = "a journal's";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<string> _events = new();
    private readonly JournalWriter _writer;

    public JournalWriterTests() => _writer = new JournalWriter(
        Name,
        commits => _events.Enqueue($"write {string.Join(' ', commits.Select(static writes => writes[0].Table))}"),
        () => _events.Enqueue("settle"));

    private IEnumerable<string> Unsettled => _events.Where(static one => one != "settle");

    public void Dispose() => _writer.Dispose();

    [Fact]
    public async Task What_a_lone_commit_causes_is_done_on_the_journals_thread() =>
        Assert.Equal(Name, await AfterCommit(static () => Thread.CurrentThread.Name));

    [Fact]
    public async Task The_next_commit_ends_the_turn_and_the_pool_does_the_rest()
    {
        var isPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await AfterCommit(() =>
        {
            SocketThread.Turn(() => isPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
            Add(2);
            return true;
        });
        Assert.True(await isPool.Task.WaitAsync(Patience));
    }

    [Fact]
    public async Task A_role_that_reads_in_the_turn_finds_what_it_has_added()
    {
        var seen = await AfterCommit(() =>
        {
            Add(2);
            _writer.Flush();
            return Unsettled.ToArray();
        });
        Assert.Equal(["write 1", "write 2", "done 2"], seen);
    }

    [Fact]
    public async Task The_journal_may_be_closed_in_the_turn()
    {
        var seen = await AfterCommit(() =>
        {
            Add(2);
            _writer.Dispose();
            Add(3);
            return _events.ToArray();
        });
        Assert.Equal(["write 1", "write 2", "done 2", "settle", "the journal is closed"], seen);
    }

    [Fact]
    public async Task Another_thread_need_not_wait_for_the_turn()
    {
        var seen = await AfterCommit(() =>
        {
            SocketThread.Run(() =>
            {
                Add(2);
                _writer.Flush();
            });
            return Unsettled.ToArray();
        });
        Assert.Equal(["write 1", "write 2", "done 2"], seen);
    }

    [Fact]
    public void Commits_end_in_their_order_whoever_writes_them()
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
        Assert.Equal("settle", _events.Last());
    }

    [Fact]
    public async Task What_was_written_is_settled_although_nothing_follows()
    {
        var settled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var writer = new JournalWriter(Name, static _ => { }, () => settled.TrySetResult());
        writer.Add(Writes(1), static _ => { });
        writer.Flush();
        Assert.Same(settled.Task, await Task.WhenAny(settled.Task, Task.Delay(Patience)));
    }

    private static JournalWrite[] Writes(byte table) => [JournalWrite.Put(table, new byte[1], new byte[1])];

    private void Add(byte table) => _writer.Add(Writes(table), fault => _events.Enqueue(fault?.Message ?? $"done {table}"));

    /// <summary>Work that the end of a first commit causes, as a message to an idle role does.</summary>
    private Task<T> AfterCommit<T>(Func<T> work)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _writer.Add(Writes(1), _ => SocketThread.Turn(() => result.SetResult(work())));
        return result.Task.WaitAsync(Patience);
    }
}
