namespace Paxi.Processes.Tests.Robustness;

/// <summary>Faults of <c>wpaxos</c> that are printed but do not fail a run. Delete each entry with its fix.</summary>
internal static class KnownFaults
{
    /// <summary>How long a run waits for a condition that a known fault may prevent.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    public static bool Cover(string check, Topology topology) =>
        topology.Protocol == "wpaxos" && check switch
        {
            // A deleted key leaves a row.
            SizeCheck.Title => true,
            _ => false,
        };
}
