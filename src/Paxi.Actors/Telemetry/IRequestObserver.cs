using Paxi.Actors.Clients;

namespace Paxi.Actors.Telemetry;

/// <summary>Records the commands that clients send to a replica's Akka.Remote port. It must be thread-safe.</summary>
internal interface IRequestObserver
{
    /// <summary>While it is false, the replica tracks no commands.</summary>
    bool IsEnabled { get; }

    /// <summary>Called for each command, so it must not allocate or block.</summary>
    void Record(bool isRead, Outcome outcome, TimeSpan duration);
}
