namespace Paxi.TestKit.Simulation;

/// <summary>The failures that a simulated cluster may have recorded when it is disposed of.</summary>
internal enum Tolerated
{
    Nothing,

    /// <summary>Errors in the log of a replica, except for violated invariants.</summary>
    LoggedErrors,

    /// <summary>Violations too, because the caller provokes them or reports them itself.</summary>
    Everything,
}
