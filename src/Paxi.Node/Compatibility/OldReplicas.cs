using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Core.Status;

namespace Paxi.Node.Compatibility;

/// <summary>Interprets the responses of replicas that run an earlier release.</summary>
internal static class OldReplicas
{
    /// <summary>
    /// Whether a replica has ignored a parameter of <c>/members</c> and listed the voters. Release 0.1.0 does that for
    /// discovery, and releases up to 0.2.0 do it for a transfer of leadership.
    /// </summary>
    public static bool IsVoterList(string body) => body.StartsWith("epoch ", StringComparison.Ordinal);

    /// <summary>Release 0.2.0 mistakes a snapshot read for a listing of keys, and refuses it with this error.</summary>
    public static bool LacksSnapshotReads(string error) =>
        error.Contains("has begun revisions", StringComparison.Ordinal);

    /// <summary>Releases up to 0.4.0 send no keepalives, so any recent message shows that a voter is heard.</summary>
    public static ImmutableArray<ReplicaId>? HeardWithoutKeepalives(ParsedStatus status) =>
        status.Epoch.Heard?.Union(status.Links.Active).ToImmutableArray();
}
