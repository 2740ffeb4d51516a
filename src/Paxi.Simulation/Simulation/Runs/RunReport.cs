using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>How a run ended.</summary>
public sealed record RunReport
{
    internal RunReport(FaultPlan plan) => Plan = plan;

    public required RunOptions Options { get; init; }

    internal FaultPlan Plan { get; }

    public required Workload Workload { get; init; }

    /// <summary>The first property that the run violated, or null if it violated none.</summary>
    public Violation? Violation { get; init; }

    /// <summary>Why the run is inconclusive although it violated no property, or null if it is conclusive.</summary>
    public string? Undecided { get; init; }

    /// <summary>
    /// For a protocol that is not linearizable: a note that says so and names what was checked instead. Otherwise null.
    /// </summary>
    public string? Weaker { get; init; }

    /// <summary>
    /// The names of the checks that were skipped because the protocol reported no vote and does not set
    /// <see cref="ProtocolPromises.PaxosVotes"/>.
    /// </summary>
    public IReadOnlyList<string> SkippedChecks { get; init; } = [];

    /// <summary>Whether the run was conclusive and violated no property.</summary>
    public bool Passed => Violation is null && Undecided is null;

    /// <summary>Operations that clients began.</summary>
    public required int Operations { get; init; }

    /// <summary>Messages of the protocol and of clients that were sent.</summary>
    public required long Messages { get; init; }

    /// <summary>Virtual time from the start to the end.</summary>
    public required TimeSpan Virtual { get; init; }

    /// <summary>The number of mailbox runs and fired timers.</summary>
    public required long Steps { get; init; }

    /// <summary>A hash of everything that happened.</summary>
    public required TraceHash TraceHash { get; init; }

    public required Coverage Coverage { get; init; }

    /// <summary>The history of client operations. It may end early because of a violation.</summary>
    public required History History { get; init; }

    /// <summary>
    /// The client calls of a failed run with revisions, one on each line. The <see cref="History"/> of such a run is
    /// empty.
    /// </summary>
    public IReadOnlyList<string> Calls { get; init; } = [];

    /// <summary>The linearizability check; null when it was not reached or not promised.</summary>
    public CheckReport? Linearizability { get; init; }

    /// <summary>How many steps the checks observed.</summary>
    public required long Observations { get; init; }

    internal static string? WhatIsWeaker(IProtocol protocol)
    {
        var promises = protocol.Promises;
        if (promises.Linearizable)
        {
            return null;
        }

        string[] judged =
        [
            .. promises.Converges ? ["the replicas converge"] : Array.Empty<string>(),
            .. promises.Siblings ? ["a version stays until a later one replaces it"] : Array.Empty<string>(),
            .. promises.Guarantees.HasFlag(SessionGuarantees.ReadYourWrites)
                ? ["clients read their writes"]
                : Array.Empty<string>(),
            .. promises.Guarantees.HasFlag(SessionGuarantees.MonotonicReads)
                ? ["reads are monotonic"]
                : Array.Empty<string>(),
        ];
        return $"{protocol.Name} is {CheckReport.NotPromised}; "
            + $"it promises {(judged.Length == 0 ? "nothing to clients" : $"that {string.Join(", that ", judged)}")}";
    }

    /// <summary>All randomly generated options, one per line.</summary>
    public string Banner() => $"workload: {Workload}\n{Plan.Banner()}";
}
