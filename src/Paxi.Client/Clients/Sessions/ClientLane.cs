using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>
/// The kinds of commands that must not wait for each other in a client. While the ordinary commands have a backlog,
/// each other kind uses a session of its own, with its own queue and window.
/// </summary>
internal enum ClientLane : byte
{
    Ordinary,

    /// <summary>The <see cref="RenewLeases"/> commands.</summary>
    Renewals,

    /// <summary>The <see cref="ReadChanges"/> commands that a replica answers at once.</summary>
    Watches,

    /// <summary>Other commands with <see cref="StoreCommand.HasPriority"/>.</summary>
    Priority,

    /// <summary>
    /// The long polls of watches, which a replica may hold until a change (<see cref="WatchHold"/>), and the reads that
    /// must go to the same replica. They always have their own session.
    /// </summary>
    Held,

    /// <summary>Commands that a replica has refused because their keys lack a quorum. They are retried here.</summary>
    Deferred,

    /// <summary>The session of the <see cref="Held"/> commands with <see cref="StoreCommand.IsPinned"/>.</summary>
    Pinned,
}
