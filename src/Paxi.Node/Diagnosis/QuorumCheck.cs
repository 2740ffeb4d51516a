using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Node.Cli;

namespace Paxi.Node.Diagnosis;

/// <summary>The result of <c>status --check</c>.</summary>
/// <param name="HasQuorum">Null if the answers of the replicas do not determine it.</param>
internal sealed record QuorumCheck(bool? HasQuorum, string Reason)
{
    /// <summary>The prefixes of the rules that lack a quorum. That of the default rule is empty.</summary>
    public IReadOnlyList<string> Prefixes { get; init; } = [];

    /// <summary>If there is a quorum, the voters that do not count towards it.</summary>
    public IReadOnlyList<ReplicaId> Missing { get; init; } = [];

    /// <summary>If there is a quorum, the voters of which it cannot lose any.</summary>
    public IReadOnlyList<ReplicaId> Critical { get; init; } = [];

    /// <summary>The prefixes that one more failure can stop. Empty if that applies to all prefixes.</summary>
    public IReadOnlyList<string> PrefixesAtRisk { get; init; } = [];

    /// <summary>The directions in which no messages arrive between two running voters.</summary>
    public IReadOnlyList<(ReplicaId From, ReplicaId To)> CutLinks { get; init; } = [];

    /// <summary>The running voters that are not connected to the quorum, or else to the largest group.</summary>
    public IReadOnlyList<ReplicaId> CutOff { get; init; } = [];

    /// <summary>Whether every prefix has a quorum, but not on the same side of a partition.</summary>
    public bool IsSplit { get; init; }

    /// <summary>One line for the user.</summary>
    public string Summary => IsSplit ? $"partitioned: {Reason}"
        : $"{HasQuorum switch { true => "quorum", false => "no quorum", null => "quorum unknown" }}: {Reason}";

    /// <summary>How messages refer to the keys of a rule.</summary>
    public static string NameOf(string prefix) =>
        prefix.Length == 0 ? "keys without a rule" : $"keys under \"{ValueText.Escape(prefix)}\"";

    /// <summary>Why a rolling restart must not rely on this replica; null if it may.</summary>
    /// <remarks>A replica is ready while it can commit any key, but the restart needs its vote for all keys.</remarks>
    public string? WhyUnhealthy(ReplicaLine replica) => replica.Health?.Message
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

        if (status.Replicas.Select(static replica => replica.Deployment).OfType<string>().Distinct().Count() > 1)
        {
            return Unknown("the replicas belong to more than one cluster");
        }

        if (KnownProtocols.Named(status.Algorithm) is not { } protocol)
        {
            return Unknown($"--check does not support the custom protocol {ValueText.Escape(status.Algorithm)}");
        }

        try
        {
            return Of(status, newest, protocol, settings);
        }
        catch (ArgumentException problem)
        {
            return Unknown($"the configuration does not match the voters ({problem.Message}); use --at ADDRESS");
        }
    }

    /// <summary>
    /// Both ends of a cut link fail, because the answers do not show which one is broken, and a third voter must not
    /// stop. Either end may, because the remaining voters do not use that link.
    /// </summary>
    private string? DescribeCutLinks(ReplicaId id)
    {
        var links = CutLinks.Where(link => (link.From == id || link.To == id)
            && !CutOff.Contains(link.From) && !CutOff.Contains(link.To)).ToArray();
        var peers = links.Select(link => link.From == id ? link.To : link.From).Distinct().ToArray();
        return peers.Length == 0 ? null
            : peers.Length > 1 ? $"its links to {string.Join(", ", peers)} are cut"
            : HasQuorum == true ? $"{Describe(links[0])}; this does not prevent a restart of {peers[0]}"
            : Describe(links[0]);
    }

    private static QuorumCheck Of(ClusterStatus status, ReplicaLine newest, IProtocol protocol, Config settings)
    {
        var (voters, inSync) = (Ids(newest.Voters), Ids(newest.Needed));
        var placement = newest.Status?.Placement?.ToPlacement();
        var rules = placement?.Rules.Add(placement.Default)
            .Select(rule => (rule.Prefix, Quorums: placement.QuorumsOf(rule, voters))).ToArray() ?? [];
        var running = status.Replicas.Where(replica => replica.IsIntact && voters.Contains(replica.Id)).ToArray();

        // This command may reach both sides of a partition, so two voters count together only if each hears the other.
        var views = running
            .Select(replica => running.Where(peer => Hears(replica, peer) && Hears(peer, replica))
                .Select(static peer => peer.Id).ToHashSet())
            .OrderByDescending(static view => view.Count).ToArray();
        var quorum = Array.Find(views, IsEnough);
        var available = quorum ?? views.FirstOrDefault() ?? [];
        var cutOff = running.Select(static replica => replica.Id).Except(available).ToArray();
        var missing = string.Join(", ", voters.Except(available).Except(cutOff));
        var count = $"{available.Count} of {voters.Length} voters are running and connected"
            + (cutOff.Length == 0 ? "" : $"; cut off: {string.Join(", ", cutOff)}")
            + (missing.Length == 0 ? "" : $"; missing: {missing}");
        var cutLinks = running
            .SelectMany(from => running.Where(to => IsCut(from, to)).Select(to => (from.Id, to.Id))).ToArray();
        if (quorum is not null)
        {
            var atRisk = Array.FindAll(rules, rule =>
                quorum.Any(voter => !rule.Quorums.HasBothQuorums([.. quorum.Where(other => other != voter)])));

            // The status of a replica lists only the new voters of a joint epoch.
            return newest.IsJoint ? Unknown("a membership change is in progress") : new(true, count)
            {
                Missing = [.. voters.Except(quorum)],
                CutLinks = cutLinks,
                CutOff = cutOff,
                Critical = [.. voters.Where(voter => quorum.Contains(voter) && !SurvivesLossOf(voter))],
                PrefixesAtRisk = atRisk.Length < rules.Length ? [.. atRisk.Select(static rule => rule.Prefix)] : [],
            };
        }

        var asked = status.Replicas.Select(static line => line.Id).Except(status.Unasked);
        var unasked = voters.Except(asked).ToArray();
        var result = unasked.Length > 0 && IsEnough([.. available, .. unasked])
            ? Unknown($"the configuration has no http-address for {string.Join(", ", unasked)}")
            : status.Unresolved.Intersect(voters).ToArray() is [_, ..] unresolved
                && IsEnough([.. available, .. unresolved])
            ? Unknown($"the name server does not answer for {string.Join(", ", unresolved)}; check this machine's DNS")
            : rules.Length > 1 ? Lacking(rules, views, count)
            : new(false, count);
        return result with { CutLinks = cutLinks, CutOff = cutOff };

        // A majority removes a failed replica from the in-sync replica set.
        bool SurvivesLossOf(ReplicaId voter) => inSync.IsEmpty
            ? IsEnough([.. available.Where(other => other != voter)])
            : 2 * (available.Count - 1) > voters.Length && inSync.Any(other => other != voter);

        // A majority of all voters maintains the in-sync replica set, and the protocol runs on that set.
        bool IsEnough(HashSet<ReplicaId> replicas) =>
            placement is not null ? rules.All(rule => rule.Quorums.HasBothQuorums(replicas))
            : inSync.IsEmpty ? protocol.HasQuorum(voters, replicas, settings)
            : 2 * replicas.Count > voters.Length && protocol.HasQuorum(inSync, replicas, settings);
    }

    /// <summary>A rule whose quorum is on any side of a partition still serves the clients on that side.</summary>
    /// <param name="views">The groups of connected voters, with the largest first.</param>
    private static QuorumCheck Lacking(
        (string Prefix, QuorumSystem Quorums)[] rules, HashSet<ReplicaId>[] views, string count)
    {
        var prefixes = rules.Where(rule => !views.Any(rule.Quorums.HasBothQuorums))
            .Select(static rule => rule.Prefix).ToArray();
        if (prefixes.Length > 0)
        {
            return new(false, $"{count}; affected: {string.Join(", ", prefixes.Select(NameOf))}")
            {
                Prefixes = prefixes,
            };
        }

        var elsewhere = string.Join(", ", rules.Where(rule => !rule.Quorums.HasBothQuorums(views[0]))
            .Select(static rule => NameOf(rule.Prefix)));
        return new(false, $"{count}; {elsewhere} are available only through voters that are cut off")
        {
            IsSplit = true,
        };
    }

    private static bool IsCut(ReplicaLine from, ReplicaLine to) =>
        from.Id != to.Id && !Hears(to, from) && ((from.HasKeepalives && to.HasKeepalives) || !Hears(from, to));

    private static bool Hears(ReplicaLine replica, ReplicaLine peer) =>
        replica.Heard.IsEmpty || Ids(replica.Heard).Contains(peer.Id);

    private static QuorumCheck Unknown(string reason) => new(null, reason);

    private static ImmutableArray<ReplicaId> Ids(ImmutableArray<string> words) =>
        [.. words.SelectMany(static word => ReplicaId.TryParse(word, out var id) ? new[] { id } : [])];
}
