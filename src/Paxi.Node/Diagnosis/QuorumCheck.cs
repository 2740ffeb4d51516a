using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;

namespace Paxi.Node.Diagnosis;

/// <summary>The voters whose single failure would lose the quorum of the same keys.</summary>
/// <param name="Prefixes">The rules of those keys. Empty if they are all keys.</param>
internal sealed record QuorumRisk(IReadOnlyList<ReplicaId> Voters, IReadOnlyList<string> Prefixes);

/// <summary>The result of <c>status --check</c>.</summary>
/// <param name="HasQuorum">Null if the answers of the replicas do not determine it.</param>
internal sealed record QuorumCheck(bool? HasQuorum, string Reason)
{
    private const string LowDisk = "its disk has no room for writes, so they may be refused while another voter is "
        + "stopped; delete keys, free some space on that disk or enlarge it";

    /// <summary>The script <c>rolling-restart</c> reads the IDs that follow these words.</summary>
    private const string PermitsRestart = "this does not prevent a restart of";

    /// <summary>The key prefixes whose placement rules lack a quorum. The default rule's prefix is empty.</summary>
    public IReadOnlyList<string> Prefixes { get; init; } = [];

    /// <summary>If there is a quorum, the voters that do not count towards it.</summary>
    public IReadOnlyList<ReplicaId> Missing { get; init; } = [];

    /// <summary>If there is a quorum, the single failures that would lose it for some keys.</summary>
    public IReadOnlyList<QuorumRisk> Risks { get; init; } = [];

    /// <summary>Finds the further failures that each rule survives. Empty unless some rule has a quorum.</summary>
    public Func<FaultTolerance[]> FindTolerance { get; init; } = static () => [];

    /// <summary>The directions in which no messages arrive between two running voters.</summary>
    public IReadOnlyList<(ReplicaId From, ReplicaId To)> CutLinks { get; init; } = [];

    /// <summary>The running voters that are not connected to the quorum, or else to the largest group.</summary>
    public IReadOnlyList<ReplicaId> CutOff { get; init; } = [];

    /// <summary>If there is a quorum and no disk stops writes yet, the voters that have no room for writes.</summary>
    public IReadOnlyList<ReplicaId> LowDisks { get; init; } = [];

    /// <summary>Whether every prefix has a quorum, but not on the same side of a partition.</summary>
    public bool IsSplit { get; init; }

    /// <summary>One line for the user.</summary>
    public string Summary => IsSplit ? $"partitioned: {Reason}"
        : $"{HasQuorum switch { true => "quorum", false => "no quorum", null => "quorum unknown" }}: {Reason}";

    /// <summary>The reason for a message that has already named the voters that are cut off.</summary>
    public string ReasonWithoutCutOff =>
        CutOff.Count == 0 ? Reason : Reason.Replace(ListCutOff(CutOff), "", StringComparison.Ordinal);

    /// <summary>How messages refer to the keys of a rule.</summary>
    public static string NameOf(string prefix) =>
        prefix.Length == 0 ? "keys without a rule" : $"keys under \"{ValueText.Escape(prefix)}\"";

    /// <summary>Names the keys of some rules, as in <c> for keys under "a/"</c>; empty if those are all keys.</summary>
    public static string Scope(IEnumerable<FaultTolerance> some, FaultTolerance[] all)
    {
        var names = some.Select(static rule => NameOf(rule.Prefix)).ToList();
        return names.Count == all.Length ? "" : $" for {string.Join(", ", names)}";
    }

    /// <summary>Why a rolling restart must not rely on this replica; null if it may.</summary>
    /// <remarks>A replica is ready while it can commit any key, but the restart needs its vote for all keys.</remarks>
    public string? WhyUnhealthy(ReplicaLine replica) => replica.Health?.Message
        ?? (LowDisks.Contains(replica.Id) ? DescribeLowDisk(replica.Id) : null)
        ?? (CutOff.Contains(replica.Id) ? "it is cut off from other voters" : DescribeCutLinks(replica.Id));

    public string Describe((ReplicaId From, ReplicaId To) link) => CutLinks.Contains((link.To, link.From))
        ? $"{link.From} and {link.To} are running, but receive no messages from each other"
        : $"{link.To} receives no messages from {link.From}, although the other direction works";

    /// <param name="settings">The section <c>paxi</c>, which has the quorum settings.</param>
    public static QuorumCheck Of(ClusterStatus status, Config settings)
    {
        if (status.NewestEpoch is not { } newest)
        {
            return status.TimedOut
                ? Unknown("no replica answered in time; check this machine's network and DNS, or raise --timeout")
                : status.Unasked.Count > 0 ? Unknown($"{string.Join(", ", status.Unasked)} cannot report a status")
                : new(false, "no running replica answers");
        }

        if (status.HasSeveralClusters)
        {
            return Unknown("the replicas belong to more than one cluster");
        }

        if (KnownProtocols.Named(status.Algorithm) is not { } protocol)
        {
            return Unknown($"--check does not support the custom protocol {ValueText.Escape(status.Algorithm)}");
        }

        try
        {
            var placement = newest.Status?.Placement?.ToPlacement();
            return Of(status, newest.Epoch, new ClusterQuorums(protocol, settings, newest.Epoch, placement));
        }
        catch (ArgumentException problem)
        {
            return Unknown($"the configuration does not match the voters ({problem.Message}); use --at ADDRESS");
        }
    }

    /// <summary>
    /// Writes rely on no voter without room, so each may restart, which its repair may need. That requires that the
    /// disk is this replica's only problem.
    /// </summary>
    private string DescribeLowDisk(ReplicaId id) =>
        LowDisks.Count > 1 && !CutOff.Contains(id) && DescribeCutLinks(id) is null
            ? $"{LowDisk}; {PermitsRestart} {string.Join(", ", LowDisks.Except([id]))}"
            : LowDisk;

    /// <summary>
    /// Both ends of a cut link count as unhealthy, because the answers do not show which is broken. Either end can
    /// still be restarted, since the remaining voters do not use that link. A third voter must not stop.
    /// </summary>
    private string? DescribeCutLinks(ReplicaId id)
    {
        var links = CutLinks.Where(link => (link.From == id || link.To == id)
            && !CutOff.Contains(link.From) && !CutOff.Contains(link.To)).ToArray();
        var peers = links.Select(link => link.From == id ? link.To : link.From).Distinct().ToArray();
        return peers.Length == 0 ? null
            : peers.Length > 1 ? $"its links to {string.Join(", ", peers)} are cut"
            : HasQuorum == true ? $"{Describe(links[0])}; {PermitsRestart} {peers[0]}"
            : Describe(links[0]);
    }

    private static QuorumCheck Of(ClusterStatus status, EpochStatus newest, ClusterQuorums quorums)
    {
        var voters = newest.Voters;
        var running = status.Replicas.Where(replica => replica.IsIntact && voters.Contains(replica.Id)).ToArray();
        var views = running
            .Select(replica => running.Where(peer => AreConnected(replica, peer))
                .Select(static peer => peer.Id).ToHashSet())
            .OrderByDescending(static view => view.Count).ToArray();
        var quorum = Array.Find(views, quorums.ServesAllKeys);
        var available = quorum ?? views.FirstOrDefault() ?? [];
        var cutOff = running.Select(static replica => replica.Id).Except(available).ToArray();
        var missing = string.Join(", ", voters.Except(available).Except(cutOff));
        var count = $"{available.Count} of {ValueText.Counted(voters.Length, "voter")} "
            + $"{(available.Count == 1 ? "is" : "are")} running and connected{ListCutOff(cutOff)}"
            + (missing.Length == 0 ? "" : $"; missing: {missing}");
        var cutLinks = running
            .SelectMany(from => running.Where(to => IsCut(from, to)).Select(to => (from.Id, to.Id))).ToArray();
        var lines = running.ToDictionary(static replica => replica.Id);
        var remaining = new RunningVoters(
            [.. lines.Keys.Order()], (one, other) => AreConnected(lines[one], lines[other]));
        if (quorum is not null)
        {
            // The status of a replica lists only the new voters of a joint epoch.
            return newest.IsJoint ? Unknown("a membership change is in progress") : new(true, count)
            {
                FindTolerance = () => FaultTolerance.Of(quorums, remaining),
                Missing = [.. voters.Except(quorum)],
                CutLinks = cutLinks,
                CutOff = cutOff,
                LowDisks = FindLowDisks(running),
                Risks = FindRisks(quorums, remaining),
            };
        }

        var asked = status.Replicas.Select(static line => line.Id).Except(status.Unasked);
        var unasked = voters.Except(asked).ToArray();
        var result = unasked.Length > 0 && quorums.ServesAllKeys([.. available, .. unasked])
            ? Unknown($"the configuration has no http-address for {string.Join(", ", unasked)}")
            : status.Unresolved.Intersect(voters).ToArray() is [_, ..] unresolved
                && quorums.ServesAllKeys([.. available, .. unresolved])
            ? Unknown($"the name server does not answer for {string.Join(", ", unresolved)}; check this machine's DNS")
            : quorums.Rules.Length > 1 ? Lacking(quorums, views, count)
            : new(false, count);
        var servesSomeKeys = result.IsSplit
            || (result.Prefixes.Count > 0 && result.Prefixes.Count < quorums.Rules.Length);
        return result with
        {
            FindTolerance = () => servesSomeKeys && !newest.IsJoint ? FaultTolerance.Of(quorums, remaining) : [],
            CutLinks = cutLinks,
            CutOff = cutOff,
        };
    }

    /// <summary>Rules that depend on the same voters share one result.</summary>
    private static QuorumRisk[] FindRisks(ClusterQuorums quorums, RunningVoters remaining)
    {
        (string Prefix, ReplicaId[] Voters)[] rules = quorums.Rules.IsEmpty
            ? [("", remaining.FindCritical(quorums.SurvivesWith).ToArray())]
            : [.. quorums.Rules.Select(
                rule => (rule.Prefix, remaining.FindCritical(rule.Quorums.HasBothQuorums).ToArray()))];
        return
        [
            .. from rule in rules
               where rule.Voters.Length > 0
               group rule by string.Join(' ', rule.Voters) into alike
               let prefixes = alike.Select(static one => one.Prefix).ToArray()
               select new QuorumRisk(alike.First().Voters, prefixes.Length == rules.Length ? [] : prefixes),
        ];
    }

    /// <summary>A rule whose quorum is on any side of a partition still serves the clients on that side.</summary>
    /// <param name="views">The groups of connected voters, with the largest first.</param>
    private static QuorumCheck Lacking(ClusterQuorums quorums, HashSet<ReplicaId>[] views, string count)
    {
        var prefixes = quorums.PrefixesWithoutQuorum(views);
        if (prefixes.Length > 0)
        {
            return new(false, $"{count}; affected: {string.Join(", ", prefixes.Select(NameOf))}")
            {
                Prefixes = prefixes,
            };
        }

        var elsewhere = string.Join(", ", quorums.PrefixesWithoutQuorum([views[0]]).Select(NameOf));
        return new(false, $"{count}; {elsewhere} are available only through voters that are cut off")
        {
            IsSplit = true,
        };
    }

    /// <summary>Once writes are refused, a restart does no more harm, and enlarging the disks may need one.</summary>
    private static ReplicaId[] FindLowDisks(ReplicaLine[] voters) =>
        voters.Any(static voter => voter.Parsed.Quota.RefusedBy == WriteLimit.Disk)
            ? []
            : [.. voters.Where(static voter => voter.Parsed.Quota.IsDiskLow).Select(static voter => voter.Id)];

    private static string ListCutOff(IReadOnlyList<ReplicaId> voters) =>
        voters.Count == 0 ? "" : $"; cut off: {string.Join(", ", voters)}";

    private static bool IsCut(ReplicaLine from, ReplicaLine to) => from.Id != to.Id && !Hears(to, from);

    /// <summary>This command may reach both sides of a partition, so each voter must hear the other.</summary>
    private static bool AreConnected(ReplicaLine one, ReplicaLine other) => Hears(one, other) && Hears(other, one);

    private static bool Hears(ReplicaLine replica, ReplicaLine peer) => replica.Heard?.Contains(peer.Id) ?? true;

    private static QuorumCheck Unknown(string reason) => new(null, reason);
}
