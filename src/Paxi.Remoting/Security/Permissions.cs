namespace Paxi.Actors.Security;

/// <summary>The permissions of a caller. They are written in lower case in the configuration and in messages.</summary>
[Flags]
internal enum Permissions
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Read keys, and the status, metrics, members and shared settings.</summary>
    Read = 1,

    /// <summary>Write and delete keys.</summary>
    Write = 2,

    /// <summary>
    /// Change the membership, as far as <c>paxi.epochs.changes</c> allows. With <see cref="Write"/>, also change the
    /// store's retention and bump its revision.
    /// </summary>
    Members = 4,

    /// <summary>Inject faults, where <c>paxi.admin</c> is on.</summary>
    Faults = 8,

    /// <summary>Act as a replica. This is full trust, and includes all other permissions.</summary>
    Replicate = 16,

    /// <summary>Compact the history. <see cref="Write"/> for all keys includes this.</summary>
    Compact = 32,

    /// <summary>Read the status and the metrics, but no keys. <see cref="Read"/> includes this.</summary>
    Monitor = 64,

    /// <summary>Full access.</summary>
    All = Read | Write | Members | Faults | Replicate,
}
