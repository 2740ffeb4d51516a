using System.Numerics;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// For a role that executes: hashes the user's state machine now and then, where other replicas do too, so that they can
/// compare. Nobody agrees on where. Under load it is at the multiples of a power of two that is about what a period
/// executes, so those of one replica are among those of another; and it is wherever a whole period has executed nothing.
/// A snapshot goes first: a state machine is frozen for one reader at a time.
/// </summary>
public sealed class StateHasher : IDisposable
{
    /// <summary>The most bytes of a state that is hashed in one turn, because it is no <see cref="IPartedStateMachine"/>.</summary>
    public const int MaxWholeBytes = 4 << 20;

    /// <summary>A period lasts a compare interval for so many bytes of the state.</summary>
    private const double BytesPerInterval = 1 << 20;

    private const int MostIntervals = 8192;
    private const int StepBytes = 256 << 10;

    private readonly string _name;
    private readonly ReplicatedState _state;
    private readonly MachineWatch _watch;
    private readonly ITimerScheduler _timers;
    private readonly IActorRef _self;
    private readonly ILoggingAdapter _log;
    private readonly Func<byte[]>? _executed;
    private Hashing? _hashing;
    private TimeSpan _notBefore;
    private long _position;
    private long _positionAtTick;
    private long _hashed;

    /// <summary>0 in the first period: a replica that starts has more urgent work.</summary>
    private long _stride;

    private StateHasher(string name, ReplicatedState state, IActorContext actor, ITimerScheduler timers, Func<byte[]>? executed) =>
        (_name, _state, _watch, _self, _log, _timers, _executed) =
            (name, state, state.Watch!, actor.Self, actor.GetLogger(), timers, executed);

    internal bool IsPaused { get; private set; }

    private TimeSpan Period =>
        _watch.CompareInterval * Math.Clamp(Math.Ceiling(_state.KnownBytes / BytesPerInterval), 1, MostIntervals);

    /// <summary>
    /// Null where nothing is compared: with the key-value store, by the settings, or for a state that the context did not make.
    /// </summary>
    /// <param name="actor">The role's; it passes what it does not know to <see cref="Handle"/>.</param>
    /// <param name="position">As in <see cref="Executed"/>.</param>
    /// <param name="executed">
    /// Where replicas execute in different orders: what was executed, as bytes that are equal for equal sets.
    /// </param>
    public static StateHasher? Start(
        ReplicaContext context, ReplicatedState state, IActorContext actor, ITimerScheduler timers, long position,
        Func<byte[]>? executed = null)
    {
        if (state.Watch is null || state.Watch.CompareInterval == TimeSpan.Zero)
        {
            return null;
        }

        var hasher =
            new StateHasher(context.LogName, state, actor, timers, executed) { _position = position, _positionAtTick = position };
        timers.StartSingleTimer(PeriodEnded.Instance, PeriodEnded.Instance, state.Watch.CompareInterval);
        return hasher;
    }

    /// <summary>Call it after every change of the state, also by a snapshot, before the role's turn ends.</summary>
    /// <param name="position">The last slot executed, or how many instances were.</param>
    public void Executed(long position)
    {
        var before = _position;
        _position = position;
        if (_stride > 0 && position / _stride != before / _stride)
        {
            Begin();
        }
    }

    /// <summary>Takes its own messages; false for any other.</summary>
    public bool Handle(object message)
    {
        if (message is PeriodEnded)
        {
            OnPeriodEnded();
        }
        else if (message == _hashing)
        {
            Try(Step);
        }

        return message is PeriodEnded or Hashing;
    }

    /// <summary>Gives up a hash that is under way.</summary>
    public void Dispose()
    {
        if (_hashing is { } hashing)
        {
            // One that never ends, because snapshots come between, must not be begun again and again at once.
            (_hashing, _state.KnownBytes) = (null, Math.Max(_state.KnownBytes, hashing.Writer.Length));
            _notBefore = _watch.Now + (Period / 4);
            hashing.Dispose();
        }
    }

    /// <summary>The state is known to be wrong: nothing of it is compared, until <see cref="Resume"/>.</summary>
    internal void Pause()
    {
        Dispose();
        (IsPaused, _hashed) = (true, 0);
        _watch.WithdrawHashes(_name);
    }

    internal void Resume() => IsPaused = false;

    private void OnPeriodEnded()
    {
        var progress = Math.Abs(_position - _positionAtTick);
        (_positionAtTick, _stride) = (_position, (long)BitOperations.RoundUpToPowerOf2((ulong)Math.Max(1, progress)));
        if (progress == 0 && _position != _hashed)
        {
            Begin();
        }

        _timers.StartSingleTimer(PeriodEnded.Instance, PeriodEnded.Instance, Period);
    }

    private void Begin()
    {
        if (IsPaused || _hashing is not null || _watch.Now < _notBefore || _state.IsFrozen)
        {
            return;
        }

        if (_state.Machine is not IPartedStateMachine && _state.KnownBytes > MaxWholeBytes)
        {
            Hinder($"{VersionedMachine.NameOf(_state.Machine)} has more than {MaxWholeBytes} bytes "
                + $"and is no {nameof(IPartedStateMachine)}");
            return;
        }

        var point = new HashPoint(IsObject: false, _name, _position, _executed is null ? 0 : HashWriter.Of(_executed()) | 1);
        _hashing = new Hashing(point, _state.Machine is IPartedStateMachine ? long.MaxValue : MaxWholeBytes);
        Try(hashing =>
        {
            if (_state.Machine is IPartedStateMachine parted)
            {
                hashing.Parts = parted.BeginSnapshot();
                _state.Yielding = this;
                _watch.Role.Tell(hashing, _self);
            }
            else
            {
                _state.Machine.WriteSnapshot(hashing.Writer);
                End(hashing);
            }
        });
    }

    private void Step(Hashing hashing)
    {
        if (hashing.Parts!.Write(hashing.Writer, StepBytes))
        {
            // By way of another role: a message to itself would be taken in the same turn.
            _watch.Role.Tell(hashing, _self);
        }
        else
        {
            End(hashing);
        }
    }

    private void End(Hashing hashing)
    {
        _watch.Hashes.Add(hashing.Point, hashing.Writer.End());
        (_hashed, _state.KnownBytes, _watch.Hashes.Obstacle) = (hashing.Point.Number, hashing.Writer.Length, null);
        Dispose();
    }

    /// <summary>Reading a state does not change it, so the replica can go on whatever is thrown.</summary>
    private void Try(Action<Hashing> read)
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
                Hinder($"{fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}");
            }
        }
    }

    private void Hinder(string obstacle)
    {
        if (_watch.Hashes.Obstacle is null)
        {
            _log.Warning("the state is not compared with that of other replicas: {0}", obstacle);
        }

        _watch.Hashes.Obstacle = obstacle;
    }

    /// <summary>A hash under way; as a message, its next step.</summary>
    internal sealed class Hashing(HashPoint point, long mostBytes) : INoSerializationVerificationNeeded, IDisposable
    {
        public HashPoint Point => point;

        public HashWriter Writer { get; } = new(mostBytes);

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
