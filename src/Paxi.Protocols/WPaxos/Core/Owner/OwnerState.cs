using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A state of an <see cref="OwnerActor"/>, which lists the transitions. The states of the two phases are
/// <see cref="Preparing"/> and <see cref="Ownership"/>.
/// </summary>
internal abstract class OwnerState
{
    /// <summary>This replica does not own the object, and no request waits.</summary>
    public sealed class Idle : OwnerState
    {
        public static readonly Idle Instance = new();
    }

    /// <summary>A state before phase 1.</summary>
    public abstract class Acquiring(bool mustSteal) : OwnerState
    {
        /// <summary>Whether to run phase 1 even if the local acceptor knows another owner.</summary>
        public bool MustSteal { get; set; } = mustSteal;
    }

    /// <summary>The actor waits after a lost ballot, so that the winner has time for a decision.</summary>
    public sealed class BackingOff(bool mustSteal) : Acquiring(mustSteal);

    /// <summary>The local acceptor is asked for the highest ballot that it knows.</summary>
    public sealed class ChoosingBallot(bool mustSteal) : Acquiring(mustSteal);

    /// <summary>A state between the two phases.</summary>
    public abstract class Elected(ObjectPhase1 promises, PreviousLease lease) : OwnerState
    {
        public ObjectPhase1 Promises => promises;

        public PreviousLease Lease => lease;
    }

    /// <summary>
    /// Phase 1 is won. Which of the reported votes may be proposed again depends on whether the last covered slot ties
    /// the object to a transaction, so the learner must have executed or fetched that slot first.
    /// </summary>
    public sealed class FetchingState(ObjectPhase1 promises, PreviousLease lease, TieInquiry inquiry)
        : Elected(promises, lease)
    {
        public TieInquiry Inquiry => inquiry;
    }

    /// <summary>The router is stopping or reusing the actor. Requests that still arrive are returned.</summary>
    public sealed class Retired : OwnerState
    {
        public static readonly Retired Instance = new();
    }
}

/// <summary>The claim of a transaction on the object. While it lasts, only the transaction proposes.</summary>
internal sealed class Reservation(long number)
{
    public long Number => number;

    /// <summary>Whether the coordinator was told that the object is owned and that no proposal is in flight.</summary>
    public bool IsConfirmed { get; set; }
}

/// <summary>The parts of an owner actor that its states use.</summary>
internal interface IOwnerHost
{
    OwnerStart Start { get; }

    ITimerScheduler Timers { get; }

    TimeSpan Now { get; }

    /// <summary>The requests that are not proposed yet, in the order of their arrival.</summary>
    Queue<(OwnedRequest Request, TimeSpan Since)> Waiting { get; }

    /// <summary>The current reservation. It may begin before phase 1, and ends if the object is lost.</summary>
    Reservation? Reservation { get; }

    /// <summary>How long a state waits without progress before the actor drops its requests.</summary>
    TimeSpan Timeout => 3 * Start.Options.ElectionTimeout;

    void TellRouter(object message);

    void TellRole(string role, object message);
}
