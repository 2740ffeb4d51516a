using Akka.Actor;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>Tells the gateway that keys have changed, or that the timer of its watches has fired.</summary>
internal sealed record WatchSignal(string Name) : INoSerializationVerificationNeeded
{
    public static readonly WatchSignal Changed = new(nameof(Changed));
    public static readonly WatchSignal Due = new(nameof(Due));
}

/// <summary>A key that a replica has changed.</summary>
/// <param name="Position">The store's revision, or a sequence number if the store has no global revision.</param>
/// <param name="Key">The key in UTF-8.</param>
/// <param name="Change">The encoded change, if the store has no history to read it from.</param>
/// <param name="Previous">The encoded state that the change replaced; empty if it was absent or is not known.</param>
internal readonly record struct ChangedKey(
    long Position, byte[] Key, byte[]? Change = null, ReadOnlyMemory<byte> Previous = default)
{
    /// <summary>The approximate size in memory.</summary>
    public int Bytes => 64 + Key.Length + (Change?.Length ?? 0) + Previous.Length;
}

/// <summary>Whether the state behind a feed has caught up since the replica started.</summary>
internal enum FeedProgress
{
    /// <summary>The protocol does not report it.</summary>
    Unknown,
    Behind,
    CaughtUp,
}

/// <summary>
/// Carries changed keys from the role that executes to the gateway. It is open only while the replica has watchers;
/// otherwise a write pays for one comparison.
/// </summary>
internal sealed class ChangeFeed
{
    /// <summary>Above this size the queued keys are dropped, and the gateway sees a gap in the positions.</summary>
    private const int MaxBytes = 8 << 20;

    private readonly Lock _gate = new();
    private List<ChangedKey> _keys = [];
    private volatile IActorRef? _gateway;
    private volatile FeedProgress _progress;
    private long _start;
    private long _end;
    private int _bytes;
    private bool _isSignalled;

    public bool IsOpen => _gateway is not null;

    /// <summary>Whether a watch has lately asked for previous values. Otherwise no write copies one.</summary>
    public bool KeepsPrevious { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public FeedProgress Progress
    {
        get => _progress;
        set => _progress = value;
    }

    /// <param name="gateway">Gets <see cref="WatchSignal.Changed"/> once for each <see cref="Take"/>.</param>
    /// <param name="next">The position of the next change.</param>
    public void Open(IActorRef gateway, long next)
    {
        lock (_gate)
        {
            (_gateway, _keys, _bytes, _start, _end, _isSignalled) = (gateway, [], 0, next, next, false);
            KeepsPrevious = false;
        }
    }

    /// <summary>Passes the feed to the next epoch's gateway, which must then call <see cref="Take"/>.</summary>
    public void PassTo(IActorRef gateway) => _gateway = gateway;

    /// <summary>Keeps collecting changes, but signals no gateway until <see cref="PassTo"/>.</summary>
    public void Pause() => _gateway = ActorRefs.Nobody;

    /// <summary>Closes the feed, unless the gateway of a later epoch has taken it over.</summary>
    public void Close(IActorRef gateway)
    {
        lock (_gate)
        {
            if (ReferenceEquals(_gateway, gateway))
            {
                (_gateway, _keys) = (null, []);
            }
        }
    }

    /// <summary>Adds the keys that have changed since the last call. Call it on the executing thread.</summary>
    public void Follow(KeyValueStore store, long revision)
    {
        lock (_gate)
        {
            if (!store.TryListChangedKeys(_end, TryAdd))
            {
                (_keys, _bytes, _start) = ([], 0, revision + 1);
            }

            _end = revision + 1;
        }

        Signal();
    }

    /// <summary>Adds one change of a key that has its own log. Call it on the executing thread.</summary>
    public void Add(ReadOnlySpan<byte> key, byte[] change, ReadOnlyMemory<byte> previous)
    {
        lock (_gate)
        {
            if (!TryAdd(new ChangedKey(_end++, key.ToArray(), change, previous)))
            {
                (_keys, _bytes, _start) = ([], 0, _end);
            }
        }

        Signal();
    }

    /// <summary>Records a gap in the changes, so every watch loses its position.</summary>
    public void RecordGap()
    {
        lock (_gate)
        {
            (_keys, _bytes, _start) = ([], 0, ++_end);
        }

        Signal();
    }

    /// <summary>Removes and returns the changed keys from position <c>Start</c> to <c>End</c> (exclusive).</summary>
    public (long Start, long End, List<ChangedKey> Keys) Take()
    {
        lock (_gate)
        {
            var taken = (_start, _end, _keys);
            (_start, _keys, _bytes, _isSignalled) = (_end, [], 0, false);
            return taken;
        }
    }

    private bool TryAdd(long position, ReadOnlySpan<byte> key) => TryAdd(new ChangedKey(position, key.ToArray()));

    private bool TryAdd(ChangedKey changed)
    {
        _keys.Add(changed);
        return (_bytes += changed.Bytes) <= MaxBytes;
    }

    /// <summary>Call this outside the lock, because the gateway may run on the calling thread.</summary>
    private void Signal()
    {
        if (!Interlocked.Exchange(ref _isSignalled, true))
        {
            _gateway?.Tell(WatchSignal.Changed, ActorRefs.NoSender);
        }
    }
}
