using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>An <see cref="OwnerActor"/>, as its parts see it.</summary>
internal interface IOwnerHost
{
    OwnerStart Start { get; }

    ITimerScheduler Timers { get; }

    TimeSpan Now { get; }

    /// <summary>How long the actor waits without progress before it gives up.</summary>
    TimeSpan Timeout => 3 * Start.Options.ElectionTimeout;

    /// <summary>The slots of phase 2; null in all other states.</summary>
    ObjectSlots? Slots { get; }

    void TellRouter(object message);

    void TellRole(string role, object message);

    /// <summary>In phase 2, proposes whatever may be proposed now.</summary>
    void Fill();

    /// <summary>Gives the object up, and drops the waiting requests.</summary>
    void DropRequestsAndResign();
}
