using System.Collections.Concurrent;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>
/// A real store behind a <c>SendAsync</c> that loses what a test wants lost. Nobody ticks, so no lease ends by itself.
/// </summary>
internal sealed class UnsteadyClient : IPaxiClient, IDisposable
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    public static readonly Reply Silence = Replies.Unknown("timed out before it was answered");
    public static readonly Reply NotBegun =
        Replies.Failed("needs every voter") with { Store = new StoreRefusal(StoreFault.NotBegun, 0) };

    private readonly KeyValueStore _store = new();

    public UnsteadyClient()
    {
        _store.Execute(StoreBodies.MarkedBegin(StoreLimits.MaxHistoryBytes), new WireWriter());
        StoreClient.Of(this, Clock);
    }

    public IPaxiClient Client => this;

    public long SortWork => _store.SortWork;

    public HandClock Clock { get; } = new();

    public ConcurrentQueue<Command> Sent { get; } = new();

    /// <summary>Stands between client and store; its second argument executes the command.</summary>
    public Func<Command, Func<Reply>, Task<Reply>> Network { get; set; } = static (_, execute) => Task.FromResult(execute());

    public static Task UntilAsync(Func<bool> holds) => new Polling(WaitTimeout, IntervalMilliseconds: 1).UntilAsync(holds);

    /// <summary>Of every four commands one is lost, and the reply of another.</summary>
    public void LoseHalf(int seed)
    {
        var random = new Random(seed);
        Network = (_, execute) =>
        {
            lock (random)
            {
                var lot = random.Next(4);
                var reply = lot == 0 ? Silence : execute();
                return Task.FromResult(lot == 1 ? Silence : reply);
            }
        };
    }

    /// <summary>As another client, whose commands all arrive.</summary>
    public T Do<T>(StoreCommand command)
        where T : StoreResult
    {
        var reply = Execute(command);
        Assert.True(reply.Outcome == Outcome.Done, reply.Error);
        return (T)reply.Store!;
    }

    public long Put(string key, string value = "") => Do<PutResult>(new Put(key, Encoding.UTF8.GetBytes(value))).Revision;

    /// <summary>Copies the store; the result puts that copy back.</summary>
    public Action Copy()
    {
        var copy = new WireWriter();
        lock (_store)
        {
            _store.WriteSnapshot(copy);
        }

        return () =>
        {
            lock (_store)
            {
                _store.ReadSnapshot(copy.WrittenMemory);
            }
        };
    }

    public string[] Keys() => [.. Do<ScanResult>(new Scan(KeyRange.All)).Entries.Select(static entry => entry.Key)];

    public async Task<Reply> SendAsync(Command command, CancellationToken cancellationToken = default)
    {
        Sent.Enqueue(command);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return cancellationToken.IsCancellationRequested
            ? Replies.Failed(Replies.CancelledUnsent, FailureKind.Cancelled)
            : await Network(command, () => Execute(command));
    }

    public void Dispose() => StoreClient.Of(this).Close();

    private Reply Execute(Command command)
    {
        var (body, result) = (new WireWriter(), new WireWriter());
        try
        {
            KeyValueCodec.Write(command, body);
            lock (_store)
            {
                _store.Execute(body.WrittenSpan, result);
            }

            return KeyValueCodec.ReadResult(command, result.ToArray());
        }
        catch (InvalidCommandException fault)
        {
            return Replies.Unsendable(command, fault);
        }
    }

    // What is tested is made of SendAsync alone.
    Task<ReadOnlyMemory<byte>?> IPaxiClient.GetAsync(string key, CancellationToken cancellationToken) => throw Unused();

    Task<ReadOnlyMemory<byte>?> IPaxiClient.GetAsync(string key, ReadMode mode, CancellationToken cancellationToken) =>
        throw Unused();

    Task<string?> IPaxiClient.GetStringAsync(string key, CancellationToken cancellationToken) => throw Unused();

    Task<ReadOnlyMemory<byte>?> IPaxiClient.SetAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        throw Unused();

    Task<string?> IPaxiClient.SetAsync(string key, string value, CancellationToken cancellationToken) => throw Unused();

    Task<ReadOnlyMemory<byte>?> IPaxiClient.DeleteAsync(string key, CancellationToken cancellationToken) =>
        throw Unused();

    Task<Swap<ReadOnlyMemory<byte>?>> IPaxiClient.CompareAndSetAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        throw Unused();

    Task<Swap<string?>> IPaxiClient.CompareAndSetAsync(
        string key, string? expected, string value, CancellationToken cancellationToken) =>
        throw Unused();

    Task<IReadOnlyList<Reply>> IPaxiClient.TransactAsync(
        IReadOnlyList<KeyCommand> commands, CancellationToken cancellationToken) =>
        throw Unused();

    Task<IReadOnlyList<ReadOnlyMemory<byte>>> IPaxiClient.HistoryAsync(
        string key, CancellationToken cancellationToken) => throw Unused();

    Task<ReadOnlyMemory<byte>> IPaxiClient.InvokeAsync(
        ReadOnlyMemory<byte> body, bool isReadOnly, CancellationToken cancellationToken) =>
        throw Unused();

    Task<Siblings> IPaxiClient.GetSiblingsAsync(string key, CancellationToken cancellationToken) => throw Unused();

    Task IPaxiClient.SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellationToken) =>
        throw Unused();

    Task IPaxiClient.SetAfterAsync(string key, string value, string context, CancellationToken cancellationToken) =>
        throw Unused();

    Task IPaxiClient.DeleteAfterAsync(string key, string context, CancellationToken cancellationToken) =>
        throw Unused();

    private static NotSupportedException Unused() => new();
}

/// <summary>
/// A clock that only the test moves. Waits of up to a second end at once, so that whoever waits looks at it again.
/// </summary>
internal sealed class HandClock : TimeProvider
{
    private long _ticks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>Where it is set no timer fires, as when the thread pool is starved. It is told of the first.</summary>
    public TaskCompletionSource? Unserved { get; set; }

    /// <summary>If it is set, the wall clock stands at this time.</summary>
    public DateTimeOffset? Wall { get; set; }

    public override DateTimeOffset GetUtcNow() => Wall ?? base.GetUtcNow();

    public void Advance(double seconds) => Interlocked.Add(ref _ticks, TimeSpan.FromSeconds(seconds).Ticks);

    public override long GetTimestamp() => Interlocked.Read(ref _ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (Unserved is { } unserved)
        {
            unserved.TrySetResult();
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }

        var isShort = dueTime > TimeSpan.Zero && dueTime <= TimeSpan.FromSeconds(1);
        return base.CreateTimer(callback, state, isShort ? TimeSpan.FromMilliseconds(1) : dueTime, period);
    }
}
