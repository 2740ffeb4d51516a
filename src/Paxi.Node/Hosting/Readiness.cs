using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Hosting;

// With the default election-timeout, a voter counts as silent after 3 s, and a disk as stalled when a sync has run for
// 5 s.

/// <summary>The combined status of the replicas of this process while they start.</summary>
/// <param name="Running">The number of running replicas.</param>
/// <param name="Leader">The leader on which the running replicas agree; null while they disagree.</param>
/// <param name="Waiting">Why a replica does not run yet, or what it fetches; null when none says so.</param>
internal sealed record Readiness(int Running, ReplicaId? Leader, Ballot? Ballot, string? Waiting = null)
{
    /// <summary>The reason shown for a replica that does not answer. Loading a large state takes long.</summary>
    private const string Busy = "it is reading its journal";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    /// <summary>Why a running voter fails its health check, apart from a missing leader; otherwise null.</summary>
    public HealthProblem? Problem { get; init; }

    /// <summary>How many of the running replicas vote.</summary>
    public int Voters { get; init; }

    public bool IsReady(int replicas, bool needsLeader) =>
        Running == replicas && Waiting is null && Problem is null && (Leader is not null || !needsLeader);

    /// <summary>Asks until all run, have caught up and agree on a leader, or the time is up.</summary>
    /// <param name="needsLeader">False for a protocol whose replicas all propose.</param>
    public static async Task<Readiness> WaitForLeaderAsync(
        IReadOnlyList<ReplicaNode> nodes, bool needsLeader, TimeSpan timeout, CancellationToken cancellation)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            var seen = await AskAsync(nodes, cancellation);
            if (seen.IsReady(nodes.Count, needsLeader) || clock.Elapsed > timeout)
            {
                return seen;
            }

            await Task.Delay(Interval, cancellation);
        }
    }

    /// <summary>Waits until all local nodes are in Akka.Cluster, or the timeout. Returns the member count.</summary>
    public static async Task<int> WaitForMembersAsync(IReadOnlyList<ReplicaNode> nodes, TimeSpan timeout, CancellationToken cancellation)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            var members = await MembersAsync(nodes[0], cancellation);
            if (nodes.All(node => members.Contains(node.Id)) || clock.Elapsed > timeout)
            {
                return members.Count;
            }

            await Task.Delay(Interval, cancellation);
        }
    }

    /// <summary>Whether its zone was removed as lost. It cannot catch up, so it must not ask for a vote.</summary>
    public static async Task<bool> IsOfLostZoneAsync(ReplicaNode node, CancellationToken cancellation) =>
        await AskAsync(node, cancellation) is { IsInLostZone: true };

    private static async Task<Readiness> AskAsync(IReadOnlyList<ReplicaNode> nodes, CancellationToken cancellation)
    {
        var all = await Task.WhenAll(nodes.Select(node => AskAsync(node, cancellation)));
        var running = all.OfType<ParsedStatus>().Where(static status => status.State == ReplicaState.Running).ToList();

        // A replica without a vote hears no leader, so the voters in its process do not wait for it.
        var voters = running.FindAll(static status => status.HasVote != false);
        var awaited = voters.Count > 0 ? voters : running;
        var views = awaited.Select(static status => (status.Gateway.Leader, status.Gateway.Ballot)).Distinct().ToList();
        var agreed = views.Count == 1 && views[0].Leader is not null ? views[0] : default;
        var waiting = all.FirstOrDefault(static status => status is { State: ReplicaState.Starting, Reason: not null });
        var fetching = awaited.Select(static status => status.Protocol.CatchUp?.Description)
            .FirstOrDefault(static what => what is not null);
        return new Readiness(
            running.Count, agreed.Leader, agreed.Ballot,
            waiting?.Reason?.Message ?? (all.Contains(null) ? Busy : fetching))
        {
            Voters = voters.Count,

            // A replica asks for its vote only after this wait.
            Problem = awaited.Select(static status => status.FindProblem(needsLeader: false))
                .FirstOrDefault(static problem => problem is { Kind: not ProblemKind.NoVote }),
        };
    }

    private static async Task<HashSet<ReplicaId>> MembersAsync(ReplicaNode node, CancellationToken cancellation)
    {
        try
        {
            var view = await node.MembersAsync(cancellation);
            var up = view.Members.Where(static member => member.Status == nameof(Akka.Cluster.MemberStatus.Up));
            return [.. up.Select(static member => member.Id)];
        }
        catch (AskTimeoutException)
        {
            // A replica is too busy to answer. The caller polls again.
            return [];
        }
    }

    private static async Task<ParsedStatus?> AskAsync(ReplicaNode node, CancellationToken cancellation)
    {
        var status = await node.TryGetStatusAsync(cancellation);
        cancellation.ThrowIfCancellationRequested();
        return status?.Parse();
    }
}
