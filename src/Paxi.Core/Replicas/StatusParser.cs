using System.Collections.Immutable;
using System.Globalization;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Converts the text of a status into a <see cref="ParsedStatus"/>. A malformed value counts as
/// missing, because it may come from a peer or from a custom protocol that gives the key another meaning.
/// </summary>
internal static class StatusParser
{
    private const string LinksRole = "links";
    private const string AcceptorRole = "acceptor";
    private const string LearnerRole = "learner";
    private const string RegistersRole = "registers";
    private const string OwnersRole = "owners";
    private const string GroupsRole = "groups";

    public static ParsedStatus Parse(ReplicaStatus status) => new(
        status.Id,
        status.State,
        ParseReason(status.Reason),
        IsInLostZone: status.Reason?.Contains(ReasonMarkers.LostZone, StringComparison.Ordinal) == true,
        SyncAge: new Role(status, KernelRoles.Journal).Get<uint>(StatusKeys.SyncAge) * TimeSpan.FromMilliseconds(1),
        ParseLinks(new(status, LinksRole)),
        ParseEpoch(new(status, KernelRoles.Epochs)),
        ParseGateway(new(status, KernelRoles.Gateway)),
        ParseQuota(new(status, KernelRoles.Gateway)),
        ParseMachine(new(status, KernelRoles.Machine)),
        ParseProtocol(status),
        ParseAccess(new(status, AccessStatus.Role)));

    private static HealthProblem? ParseReason(string? reason) => string.IsNullOrEmpty(reason) ? null : new(
        reason.Split(':')[0] switch
        {
            ReasonMarkers.DiskStalled => ProblemKind.DiskStalled,
            ReasonMarkers.NoVote => ProblemKind.NoVote,
            ReasonMarkers.NoQuorum => ProblemKind.NoQuorum,
            ReasonMarkers.CatchingUp => ProblemKind.CatchingUp,
            _ => ProblemKind.Faulty,
        },
        reason);

    private static LinksStatus ParseLinks(Role links) => new(
        HasAnswered: links.Exists,
        Hears: links.List<ReplicaId>(StatusKeys.Hears),
        Unavailable: links.Ids(StatusKeys.Unavailable),
        Awaited: links.Ids(StatusKeys.Awaited),
        WithoutKeys: links.Ids(StatusKeys.WithoutKeys),
        Ahead: links.Ids(StatusKeys.Behind),
        Mismatched: links.Ids(StatusKeys.Mismatched),
        Difference: links.Text(StatusKeys.Difference),
        Duplicates: [.. links.Pairs(StatusKeys.Duplicates)],
        HasDiverged: links.Has(StatusKeys.Diverged));

    private static EpochStatus ParseEpoch(Role epochs) => new(
        Number: epochs.Get<long>(StatusKeys.Epoch),
        ClusterId: epochs.Text(StatusKeys.ClusterId, unless: StatusValues.None),
        IsJoint: epochs.IsSet(StatusKeys.Joint),
        Voters: epochs.Ids(StatusKeys.Voters),
        InSync: epochs.Ids(StatusKeys.InSync),
        Level: epochs.Get<long>(StatusKeys.Level),
        IsSynced: epochs.IsSet(StatusKeys.Synced),
        Heard: epochs.List<ReplicaId>(StatusKeys.Heard),
        NeverJoined: epochs.Ids(StatusKeys.NeverJoined),
        DeferredJoins: epochs.Text(StatusKeys.DeferredJoins));

    private static GatewayStatus ParseGateway(Role gateway) => new(
        Leader: gateway.Get<ReplicaId>(StatusKeys.Leader),
        Ballot: gateway.Get<Ballot>(StatusKeys.Ballot),
        TakenCommands: gateway.Get<long>(StatusKeys.Taken),
        RefusedRequests: gateway.Get<long>(StatusKeys.Refused),
        Keys: gateway.Get<long>(StatusKeys.Keys),
        StoreBytes: gateway.Get<long>(StatusKeys.StoreBytes),
        Revision: gateway.Get<long>(StatusKeys.Revision),
        HasWatches: gateway.Has(StatusKeys.WatchReads),
        WatchRevision: gateway.Get<long>(StatusKeys.WatchRevision));

    private static QuotaStatus ParseQuota(Role gateway) => new(
        Limit: gateway.Get<long>(StatusKeys.Quota),
        Used: gateway.Get<long>(StatusKeys.QuotaUsed),
        Default: gateway.Get<long>(StatusKeys.QuotaDefault) ?? 0,
        IsConfigured: gateway.Get<long>(StatusKeys.QuotaConfigured) > 0,
        Set: gateway.Get<long>(StatusKeys.QuotaSet) ?? 0,
        Version: gateway.Get<long>(StatusKeys.QuotaVersion) ?? 0,
        FullReplica: gateway.Get<ReplicaId>(StatusKeys.QuotaFull),
        RefusedBy: gateway.Text(StatusKeys.WritesRefusedBy) switch
        {
            null => null,
            StatusValues.MaximumSize => WriteLimit.MaximumSize,
            StatusValues.Disk => WriteLimit.Disk,
            _ => WriteLimit.Quota,
        },
        DiskNeeded: gateway.Get<long>(StatusKeys.DiskNeeded),
        IsDiskLow: gateway.IsSet(StatusKeys.DiskLow),
        Live: gateway.Get<long>(StatusKeys.LiveBytes),
        OldVersions: gateway.Get<long>(StatusKeys.OldVersionBytes));

    private static MachineStatus ParseMachine(Role machine) => new(
        Mismatch: machine.Text(StatusKeys.Differs, unless: StatusValues.None),
        RejectedCommand: machine.Text(StatusKeys.RejectedCommand, unless: StatusValues.No),
        Outvoted: machine.Get<int>(StatusKeys.Outvoted) ?? 0);

    private static AccessStatus? ParseAccess(Role access) =>
        (access.Get<int>(AccessStatus.SameKey), access.Get<int>(AccessStatus.DifferentKey)) is ({ } same, { } different)
            ? new(access.Text(AccessStatus.ControlKey) == AccessStatus.On, same, different,
                access.Text(AccessStatus.ReloadKey) == AccessStatus.Failed)
            : null;

    /// <summary>Each protocol names its own roles, so most of these keys are accepted from any role.</summary>
    private static ProtocolStatus ParseProtocol(ReplicaStatus status)
    {
        var roles = status.Roles.Select(role => new Role(status, role.Role)).ToArray();
        var (groups, owners) = (new Role(status, GroupsRole), new Role(status, OwnersRole));
        Role[] stores = [new(status, LearnerRole), new(status, RegistersRole), owners];
        return new(
            Executed: First(static role => role.Get<long>(StatusKeys.Executed)),
            CatchUp: roles.Select(ParseCatchUp).MaxBy(static catchUp => catchUp?.CopiesState),
            FetchesObjects: roles.Any(static role => role.Get<long>(StatusKeys.Wanted) > 0),
            Objects: First(static role => role.Get<long>(StatusKeys.Objects)),
            StoredObjects: Array.Find(stores, static role => role.Exists)?.Get<long>(StatusKeys.Objects),
            VoteBytes: new Role(status, AcceptorRole).Get<long>(StatusKeys.VoteBytes),
            ChainPosition: First(static role => role.Text(StatusKeys.ChainPosition)),
            Ownership: First(ParseOwnership),
            Groups: ParseGroups(groups),
            LedGroups: groups.List<long>(StatusKeys.Leads),
            ZoneGroups: ParseGroups(owners),
            TopLeaderTitle: owners.Text(StatusKeys.TopLeaderTitle),
            InheritedLease: TimeSpan.FromMilliseconds(
                First(static role => role.Get<int>(StatusKeys.InheritedLease)) ?? 0));

        T? First<T>(Func<Role, T?> read) => roles.Select(read).FirstOrDefault(static value => value is not null);
    }

    private static CatchUpStatus? ParseCatchUp(Role role) =>
        role.Text(StatusKeys.CatchUp, unless: StatusValues.None) is { } text
            ? new(text == StatusValues.Tables || text.StartsWith(StatusValues.Snapshot, StringComparison.Ordinal), text)
            : null;

    private static OwnerCounts? ParseOwnership(Role role) => role.Has(StatusKeys.Owners)
        && (role.Get<long>(StatusKeys.Owned), role.Get<long>(StatusKeys.StealsPerMinute)) is ({ } owned, { } steals)
            ? new(owned, steals,
                [.. role.Pairs(StatusKeys.Owners).Select(static pair => (pair.Id, ValueOf<long>(pair.Value) ?? 0))])
            : null;

    private static ImmutableArray<GroupStatus> ParseGroups(Role role) =>
    [
        .. role.Words(StatusKeys.Leaders).Zip(role.Words(StatusKeys.Ballots),
            static (leader, ballot) => new GroupStatus(ValueOf<ReplicaId>(leader), ValueOf<Ballot>(ballot))),
    ];

    private static T? ValueOf<T>(string? text)
        where T : struct, IParsable<T> => T.TryParse(text, CultureInfo.InvariantCulture, out var value) ? value : null;

    /// <summary>Reads the values of one role. The items of a list are separated by spaces.</summary>
    private sealed class Role(ReplicaStatus status, string name)
    {
        public bool Exists => status.Roles.Any(role => role.Role == name);

        public string? Text(string key, string? unless = null) =>
            status.Find(name, key) is var text && text != unless ? text : null;

        public bool Has(string key) => Text(key) is not null;

        public bool IsSet(string key) => Text(key) == StatusValues.Yes;

        public T? Get<T>(string key)
            where T : struct, IParsable<T> => ValueOf<T>(Text(key));

        public string[] Words(string key) => Text(key)?.Split(' ') ?? [];

        public ImmutableArray<T>? List<T>(string key)
            where T : struct, IParsable<T> => Has(key) ? [.. Words(key).Select(ValueOf<T>).OfType<T>()] : null;

        public ImmutableArray<ReplicaId> Ids(string key) => List<ReplicaId>(key) ?? [];

        /// <summary>Reads a list of items of the form <c>ID=VALUE</c> or <c>ID</c>.</summary>
        public IEnumerable<(ReplicaId Id, string? Value)> Pairs(string key)
        {
            foreach (var parts in Words(key).Select(static word => word.Split('=', 2)))
            {
                if (ReplicaId.TryParse(parts[0], out var id))
                {
                    yield return (id, parts.ElementAtOrDefault(1));
                }
            }
        }
    }
}
