using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>Expires the command results that objects keep to answer retries, which bounds their memory.</summary>
internal sealed class ObjectResults
{
    private readonly LearnerContext _learner;
    private readonly TimeSpan _retention;
    private readonly ObjectStates _states;
    private readonly Checkpointer _checkpointer;
    private readonly TimeSpan _firstDelay;

    /// <summary>The request that waits until all results are dropped. A replica has one compactor.</summary>
    private (CheckpointRequest Request, IActorRef Sender)? _erasure;

    /// <param name="retained">The expiry schedule of the previous epoch, if its states were kept in memory.</param>
    public ObjectResults(LearnerContext learner, ObjectStates states, Checkpointer checkpointer, ResultExpiry? retained)
    {
        // The schedule outlives the actor, so its function must refer only to the clock.
        var clock = learner.Clock;
        _learner = learner;
        _retention = learner.Options.ResultRetention;
        _states = states;
        _checkpointer = checkpointer;
        Expiry = retained ?? new ResultExpiry(_retention, () => clock.MonotonicClock, Expire);
        Expiry.Expire = Expire;
        _firstDelay = retained is null ? _retention : ResultExpiry.IntervalOf(_retention);
    }

    public ResultExpiry Expiry { get; }

    public void Start() => _learner.Role.Timers.StartSingleTimer(ExpiryDue.Instance, ExpiryDue.Instance, _firstDelay);

    /// <summary>Call this after each change of the object's state.</summary>
    public void Track(ObjectKey key) => Expiry.Note(key, _states.ResultBytes(key));

    /// <summary>Drops all results, which may contain deleted values, and then requests the checkpoint.</summary>
    public void Erase(CheckpointRequest request, IActorRef sender)
    {
        _erasure = (request, sender);
        Expiry.DropAll();
        OnExpiryDue();
    }

    public void OnExpiryDue()
    {
        RunExpiry();
        if (_erasure is var (request, sender) && !Expiry.IsDropping)
        {
            _erasure = null;
            _checkpointer.OnRequest(request, sender);
        }

        _checkpointer.RewriteIfDue(_learner.Now);
        var pause = Expiry.IsDue ? TimeSpan.FromMilliseconds(1) : ResultExpiry.IntervalOf(_retention);
        _learner.Role.Timers.StartSingleTimer(ExpiryDue.Instance, ExpiryDue.Instance, pause);
    }

    /// <summary>
    /// Expires results early if they take too much memory. Do not call this while a slot is executed, because
    /// <see cref="TwoPhaseExecutor"/> temporarily replaces the states of a transaction's objects.
    /// </summary>
    public void Limit()
    {
        if (Expiry.IsFull)
        {
            RunExpiry();
        }
    }

    private void RunExpiry()
    {
        if (Expiry.Run() is > 0 and var bytes)
        {
            _learner.Replica.Observer.ResultsExpired(_learner.Replica.Self, bytes);
        }
    }

    private int Expire(ObjectKey key, ResultMark mark)
    {
        _states.ExpireResults(key, mark);
        if (mark.DroppedBytes > 0)
        {
            _checkpointer.OnResultsExpired(key, _learner.Now);
        }

        return 0;
    }

    internal sealed record ExpiryDue : INoSerializationVerificationNeeded, IStorageMessage, ILearnerTimer
    {
        public static readonly ExpiryDue Instance = new();
    }
}
