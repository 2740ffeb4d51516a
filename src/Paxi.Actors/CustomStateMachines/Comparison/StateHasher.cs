using System.Numerics;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Versioning;

namespace Paxi.Actors.CustomStateMachines;

// paxos_groups and epaxos hash the whole state too, but epaxos rarely does so under load. abd and dynamo hash nothing.

/// <summary>
/// Periodically hashes the custom state machine of an executing role, so that replicas can compare their states. The
/// replicas choose the same positions without coordination. Under load, a replica hashes at the multiples of a power of
/// two that is close to the progress of one period, so one replica's positions are a subset of another's. It also
/// hashes after a whole period without progress. A snapshot takes precedence, because a state machine supports only one
/// point-in-time reader at once.
/// </summary>
internal sealed class StateHasher : IDisposable
{
    /// <summary>
    /// The size limit in bytes for a state that is hashed in one step because it is not an
    /// <see cref="IPartedStateMachine"/>.
    /// </summary>
    public const int MaxWholeBytes = 4 << 20;

    /// <summary>A period lasts one compare interval for each this many bytes of state.</summary>
    private const double BytesPerInterval = 1 << 20;

    private const int MaxIntervals = 8192;
    private const int StepBytes = 256 << 10;

    private readonly string _name;
    private readonly ReplicatedState _state;
    private readonly MachineMonitor _monitor;
    private readonly ITimerScheduler _timers;
    private readonly IActorRef _self;
    private readonly ILoggingAdapter _log;
    private readonly Func<byte[]>? _executed;
    private Hashing? _hashing;
    private TimeSpan _notBefore;
    private long _position;
    private long _positionAtTick;
    private long _lastHashedPosition;

    /// <summary>The distance between hashed positions; 0 in the first period, to keep startup fast.</summary>
    private long _stride;

    private StateHasher(
        string name, ReplicatedState state, IActorContext actor, ITimerScheduler timers, Func<byte[]>? executed) =>
        (_name, _state, _monitor, _self, _log, _timers, _executed) =
            (name, state, state.MachineMonitor!, actor.Self, actor.GetLogger(), timers, executed);

    internal bool IsPaused { get; private set; }

    private TimeSpan Period =>
        _monitor.CompareInterval * Math.Clamp(Math.Ceiling(_state.KnownBytes / BytesPerInterval), 1, MaxIntervals);

    /// <summary>
    /// Starts a hasher. Returns null if nothing is compared: with the key-value store, if the settings turn it off, or
    /// for a state that the context did not create.
    /// </summary>
    /// <param name="actor">The role's actor context. The role passes unknown messages to <see cref="Handle"/>.</param>
    /// <param name="position">As in <see cref="Executed"/>.</param>
    /// <param name="executed">
    /// For replicas that execute in different orders: returns the executed set, as bytes that are equal for equal sets.
    /// </param>
    public static StateHasher? Start(
        ReplicaContext context, ReplicatedState state, IActorContext actor, ITimerScheduler timers, long position,
        Func<byte[]>? executed = null)
    {
        if (state.MachineMonitor is null || state.MachineMonitor.CompareInterval == TimeSpan.Zero)
        {
            return null;
        }

        var hasher =
            new StateHasher(context.LogName, state, actor, timers, executed)
            {
                _position = position,
                _positionAtTick = position,
            };
        timers.StartSingleTimer(PeriodEnded.Instance, PeriodEnded.Instance, state.MachineMonitor.CompareInterval);
        return hasher;
    }

    /// <summary>
    /// Call this after every change of the state, including a restore, before the role returns from the current
    /// message.
    /// </summary>
    /// <param name="position">The last executed slot, or the number of executed instances.</param>
    public void Executed(long position)
    {
        var previous = _position;
        _position = position;
        if (_stride > 0 && position / _stride != previous / _stride)
        {
            BeginHash();
        }
    }

    /// <summary>Handles the hasher's own messages, and returns false for any other.</summary>
    public bool Handle(object message)
    {
        if (message is PeriodEnded)
        {
            OnPeriodEnded();
        }
        else if (message == _hashing)
        {
            TryRead(HashNextPart);
        }

        return message is PeriodEnded or Hashing;
    }

    /// <summary>Cancels a hash that is in progress.</summary>
    public void Dispose()
    {
        if (_hashing is { } hashing)
        {
            // A hash that snapshots keep interrupting must not restart immediately each time.
            (_hashing, _state.KnownBytes) = (null, Math.Max(_state.KnownBytes, hashing.Writer.Length));
            _notBefore = _monitor.Now + (Period / 4);
            hashing.Dispose();
        }
    }

    /// <summary>Stops comparing until <see cref="Resume"/>, because the state may be wrong.</summary>
    internal void Pause()
    {
        if (IsPaused)
        {
            return;
        }

        Dispose();
        (IsPaused, _lastHashedPosition) = (true, 0);
        _monitor.WithdrawHashes(_name);
    }

    internal void Resume() => IsPaused = false;

    private void OnPeriodEnded()
    {
        var progress = Math.Abs(_position - _positionAtTick);
        (_positionAtTick, _stride) = (_position, (long)BitOperations.RoundUpToPowerOf2((ulong)Math.Max(1, progress)));
        if (progress == 0 && _position != _lastHashedPosition)
        {
            BeginHash();
        }

        _timers.StartSingleTimer(PeriodEnded.Instance, PeriodEnded.Instance, Period);
    }

    private void BeginHash()
    {
        if (IsPaused || _hashing is not null || _monitor.Now < _notBefore || _state.IsCaptured)
        {
            return;
        }

        if (_state.Machine is not IPartedStateMachine && _state.KnownBytes > MaxWholeBytes)
        {
            ReportObstacle($"{VersionedMachine.NameOf(_state.Machine)} has more than {MaxWholeBytes} bytes and does "
                + $"not implement {nameof(IPartedStateMachine)}");
            return;
        }

        var point = new HashPoint(
            IsObject: false, _name, _position, _executed is null ? 0 : HashWriter.Of(_executed()) | 1);
        _hashing = new Hashing(point, _state.Machine is IPartedStateMachine ? long.MaxValue : MaxWholeBytes);
        TryRead(hashing =>
        {
            if (_state.Machine is IPartedStateMachine parted)
            {
                hashing.Parts = parted.BeginSnapshot();
                _state.PreemptibleReader = this;
                _monitor.Role.Tell(hashing, _self);
            }
            else
            {
                _state.Machine.WriteSnapshot(hashing.Writer);
                CompleteHash(hashing);
            }
        });
    }

    private void HashNextPart(Hashing hashing)
    {
        if (hashing.Parts!.Write(hashing.Writer, StepBytes))
        {
            // The step goes through another role, because a message to itself would be handled in the same mailbox run.
            _monitor.Role.Tell(hashing, _self);
        }
        else
        {
            CompleteHash(hashing);
        }
    }

    private void CompleteHash(Hashing hashing)
    {
        _monitor.Hashes.Add(hashing.Point, hashing.Writer.End());
        (_lastHashedPosition, _state.KnownBytes, _monitor.Hashes.Obstacle) =
            (hashing.Point.Number, hashing.Writer.Length, null);
        Dispose();
    }

    /// <summary>Reading does not change the state, so the replica can continue after any exception.</summary>
    private void TryRead(Action<Hashing> read)
    {
        try
        {
            read(_hashing!);
        }
        catch (Exception fault)
        {
            Dispose();
            if (_state.Machine is IPartedStateMachine || _state.KnownBytes <= MaxWholeBytes)
            {
                ReportObstacle($"{fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}");
            }
        }
    }

    private void ReportObstacle(string obstacle)
    {
        if (_monitor.Hashes.Obstacle is null)
        {
            _log.Warning("The state cannot be compared with that of other replicas: {0}", obstacle);
        }

        _monitor.Hashes.Obstacle = obstacle;
    }

    /// <summary>A hash in progress. As a message, it triggers the next step.</summary>
    internal sealed class Hashing(HashPoint point, long maxBytes) : INoSerializationVerificationNeeded, IDisposable
    {
        public HashPoint Point => point;

        public HashWriter Writer { get; } = new(maxBytes);

        public ISnapshotParts? Parts { get; set; }

        public void Dispose()
        {
            Writer.Dispose();
            Parts?.Dispose();
        }
    }

    private sealed record PeriodEnded : INoSerializationVerificationNeeded
    {
        public static readonly PeriodEnded Instance = new();
    }
}
