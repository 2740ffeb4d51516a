using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Cli;

/// <summary>The result of <c>status --check</c>.</summary>
/// <param name="HasQuorum">Null if the answers of the replicas do not determine it.</param>
/// <param name="Summary">One line for the user.</param>
internal sealed record QuorumCheck(bool? HasQuorum, string Summary)
{
    public int Status => HasQuorum switch
    {
        true => ExitStatus.Good,
        false => ExitStatus.Failed,
        null => ExitStatus.Undecided,
    };

    /// <param name="settings">The section <c>paxi</c>, which has the quorum settings.</param>
    public static QuorumCheck Of(ClusterStatus status, Config settings)
    {
        if (status.NewestEpoch is not { } newest)
        {
            return new(false, "no quorum: no running replica answers");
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

    private static QuorumCheck Of(ClusterStatus status, ReplicaLine newest, IProtocol protocol, Config settings)
    {
        var (voters, inSync) = (Ids(newest.Voters), Ids(newest.Needed));
        var running = status.Replicas.Where(replica => replica.IsIntact && voters.Contains(replica.Id)).ToArray();

        // This command may reach both sides of a partition, so two voters count together only if each hears the other.
        var views = running
            .Select(replica => running.Where(peer => Hears(replica, peer) && Hears(peer, replica))
                .Select(static peer => peer.Id).ToHashSet())
            .OrderByDescending(static view => view.Count).ToArray();
        var quorum = Array.Find(views, IsEnough);
        var available = quorum ?? views.FirstOrDefault() ?? [];
        var missing = string.Join(", ", voters.Except(available));
        var count = $"{available.Count} of {voters.Length} voters are running and connected"
            + (missing.Length == 0 ? "" : $"; missing: {missing}");
        if (quorum is not null)
        {
            // The status of a replica lists only the new voters of a joint epoch.
            return newest.IsJoint ? Unknown("a membership change is in progress") : new(true, $"quorum: {count}");
        }

        var asked = status.Replicas.Where(static line => line.Replica.Rest is not null).Select(static line => line.Id);
        var unasked = voters.Except(asked).ToArray();
        return unasked.Length > 0 && IsEnough([.. available, .. unasked])
            ? Unknown($"the configuration has no http-address for {string.Join(", ", unasked)}")
            : new(false, $"no quorum: {count}");

        // A majority of all voters maintains the in-sync replica set, and the protocol runs on that set.
        bool IsEnough(HashSet<ReplicaId> replicas) => inSync.IsEmpty
            ? protocol.HasQuorum(voters, replicas, settings)
            : 2 * replicas.Count > voters.Length && protocol.HasQuorum(inSync, replicas, settings);
    }

    private static bool Hears(ReplicaLine replica, ReplicaLine peer) =>
        replica.Heard.IsEmpty || Ids(replica.Heard).Contains(peer.Id);

    private static QuorumCheck Unknown(string reason) => new(null, $"quorum unknown: {reason}");

    private static ImmutableArray<ReplicaId> Ids(ImmutableArray<string> words) =>
        [.. words.SelectMany(static word => ReplicaId.TryParse(word, out var id) ? new[] { id } : [])];
}
