using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// Fetches the decided entries that a learner lacks from its peers. It repeats the requests of a
/// <see cref="CatchUpSession"/>, passes fetched entries to the keeper (the role that stores the log), and pauses while
/// the local disk is slower than the link.
/// </summary>
/// <param name="ended">Called when nothing is missing any more, or no peer has it.</param>
internal sealed class LogFetcher(
    ReplicaContext context, LogOptions options, IRoleHost host, AppliedState applied, SnapshotStore snapshots,
    Action ended)
{
    /// <summary>No more entries are requested while this many bytes of them are on their way to the disk.</summary>
    public const long MaxUnconfirmedBytes = 16 << 20;

    /// <summary>Fetched entries that the keeper has not confirmed.</summary>
    private readonly Queue<Learned> _unconfirmed = new();

    private long _unconfirmedBytes;
    private TimeSpan _progressAt;

    public CatchUpSession Session { get; } = new(context, options);

    /// <summary>Nothing may be executed until a snapshot is durable.</summary>
    public bool AwaitsSnapshot => snapshots.IsInstalling || Session.IsReplacingState;

    /// <summary>Starts to fetch the entries up to this decided slot, unless they are executed.</summary>
    public void Want(long slot, ReplicaId peer)
    {
        if (slot > applied.Slot && Session.Want(slot, peer) && !snapshots.IsInstalling)
        {
            RequestNext();
        }
    }

    /// <summary>Requests what is missing next. No other request may be outstanding.</summary>
    public void RequestNext()
    {
        if (_unconfirmedBytes > MaxUnconfirmedBytes)
        {
            Pause();
        }
        else if (Session.Ask(applied.Slot))
        {
            _progressAt = host.Now;
            host.StartTimer(CatchUpTimeout.Instance, Session.Wait);
        }
        else
        {
            Pause();
            ended();
        }
    }

    /// <summary>Repeats no request until <see cref="RequestNext"/> is called.</summary>
    public void Pause() => host.CancelTimer(typeof(CatchUpTimeout));

    public void OnTimeout()
    {
        if (Session.AwaitsPeer && context.Saturation.MayBeQueued(_progressAt, host.Now, Session.Peer))
        {
            host.StartTimer(CatchUpTimeout.Instance, Session.Wait);
            return;
        }

        Session.OnTimeout();
        RequestNext();
    }

    public void Store(Learned entries)
    {
        _progressAt = host.Now;
        AddUnconfirmed(entries);
        host.Tell(options.Roles.Keeper, entries);
    }

    public void OnStored(long bytes)
    {
        var wasPaused = _unconfirmedBytes > MaxUnconfirmedBytes;
        _unconfirmed.Dequeue();
        _unconfirmedBytes -= bytes;
        if (wasPaused && _unconfirmedBytes <= MaxUnconfirmedBytes && Session.IsActive)
        {
            RequestNext();
        }
    }

    /// <summary>Separate from <see cref="Start"/>, because an epoch may end before its roles have started.</summary>
    public void Follow(LogFetcher previousEpoch) => previousEpoch._unconfirmed.ToList().ForEach(AddUnconfirmed);

    /// <summary>The keeper of the previous epoch may have stopped before it received these entries.</summary>
    public void Start() => _unconfirmed.ToList().ForEach(entries => host.Tell(options.Roles.Keeper, entries));

    private void AddUnconfirmed(Learned entries)
    {
        _unconfirmed.Enqueue(entries);
        _unconfirmedBytes += LogWire.SizeOf(entries.Entries);
    }
}

internal sealed record CatchUpTimeout : ILogCatchUpMessage, INoSerializationVerificationNeeded
{
    public static readonly CatchUpTimeout Instance = new();
}
