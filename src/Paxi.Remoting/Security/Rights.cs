namespace Paxi.Actors.Security;

/// <summary>What a caller may do. In a configuration and in messages they are written in lower case.</summary>
[Flags]
public enum Rights
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Read keys, and the status, metrics, members and shared settings.</summary>
    Read = 1,

    /// <summary>Write and delete keys.</summary>
    Write = 2,

    /// <summary>
    /// Change who votes, as far as <c>paxi.epochs.changes</c> lets. With <see cref="Write"/>, also change the store's
    /// retention and bump its revision.
    /// </summary>
    Members = 4,

    /// <summary>Inject faults, where <c>paxi.admin</c> is on.</summary>
    Faults = 8,

    /// <summary>Be a replica. That is full trust: whoever is given it has all other rights, too.</summary>
    Replicate = 16,

    /// <summary>Every right.</summary>
    All = Read | Write | Members | Faults | Replicate,
}
