namespace Paxi.Actors.Replicas;

/// <summary>
/// The status keys that <c>StatusParser</c> reads. Other releases read them too, so they are part of the wire format.
/// <c>ParsedStatus</c> and its sections describe their meaning.
/// </summary>
internal static class StatusKeys
{
    // The links.
    public const string Hears = "hears";
    public const string Unavailable = "unavailable";
    public const string Awaited = "awaited";
    public const string WithoutKeys = "without-keys";
    public const string Behind = "behind";
    public const string Mismatched = "mismatched";
    public const string Difference = "difference";
    public const string Duplicates = "duplicates";
    public const string Diverged = "diverged";

    // The epochs.
    public const string Epoch = "epoch";
    public const string ClusterId = "deployment";
    public const string Joint = "joint";
    public const string Voters = "voters";
    public const string InSync = "take_part";
    public const string Level = "level";
    public const string Synced = "synced";
    public const string Heard = "heard";
    public const string NeverJoined = "never_joined";
    public const string DeferredJoins = "deferred_joins";

    // The gateway.
    public const string Leader = "leader";
    public const string Ballot = "ballot";
    public const string Taken = "taken";
    public const string Refused = "refused";
    public const string Keys = "keys";
    public const string StoreBytes = "store_bytes";
    public const string Revision = "revision";
    public const string WatchReads = "watch_reads";
    public const string WatchRevision = "watch_revision";
    public const string Quota = "quota";
    public const string QuotaUsed = "quota_used";
    public const string LiveBytes = "live_bytes";
    public const string OldVersionBytes = "old_version_bytes";
    public const string QuotaDefault = "quota_default";
    public const string QuotaConfigured = "quota_configured";
    public const string QuotaSet = "quota_set";
    public const string QuotaVersion = "quota_version";
    public const string QuotaFull = "quota_full";
    public const string WritesRefusedBy = "writes_refused_by";
    public const string DiskNeeded = "disk_needed";
    public const string DiskLow = "disk_low";

    // The journal and a custom state machine.
    public const string SyncAge = "sync_age_ms";
    public const string Differs = "differs";
    public const string Outvoted = "outvoted";
    public const string RejectedCommand = "astray";

    // The roles of protocols.
    public const string Executed = "executed";
    public const string CatchUp = "catch_up";
    public const string Wanted = "wanted";
    public const string Objects = "objects";
    public const string VoteBytes = "vote_bytes";
    public const string InheritedLease = "inherited_lease_ms";
    public const string ChainPosition = "place";
    public const string Owned = "owned";
    public const string Owners = "owners";
    public const string StealsPerMinute = "steals-per-minute";
    public const string Leaders = "leaders";
    public const string Ballots = "ballots";
    public const string Leads = "leads";
    public const string TopLeaderTitle = "above";
}

/// <summary>The words that have a meaning as values of the <see cref="StatusKeys"/>.</summary>
internal static class StatusValues
{
    public const string Yes = "yes";
    public const string No = "no";
    public const string None = "none";

    /// <summary>Starts <see cref="StatusKeys.CatchUp"/> while the replica fetches or installs a snapshot.</summary>
    public const string Snapshot = "snapshot";

    /// <summary>The value of <see cref="StatusKeys.CatchUp"/> while the replica copies the objects of a peer.</summary>
    public const string Tables = "tables";

    /// <summary>The value of <see cref="StatusKeys.WritesRefusedBy"/> if a higher quota would not help.</summary>
    public const string MaximumSize = "maximum size";

    /// <summary>The value of <see cref="StatusKeys.WritesRefusedBy"/> if a quorum lacks disk space.</summary>
    public const string Disk = "disk";

    public static string Of(bool flag) => flag ? Yes : No;
}
