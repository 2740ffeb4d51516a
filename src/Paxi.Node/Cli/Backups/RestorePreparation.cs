using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Common;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>
/// Prepares a restore or an import, before the first key is written. Clients may remember revisions and fencing tokens
/// of the cluster that the file came from, so this cluster must issue higher ones. This class checks that the file fits
/// the cluster, and then raises those numbers, or fails.
/// </summary>
/// <remarks>
/// With a total order, the store has one revision, which <see cref="RevisionBump"/> raises. In wpaxos, each key has its
/// own revision, so the cluster's floors are raised: the lower bounds of all new revisions and fencing tokens.
/// </remarks>
internal sealed class RestorePreparation(
    CliContext context, IClusterAccess cluster, ClusterProtocol protocol, ExportSummary summary, ExportSource source)
{
    private readonly ExportNeeds _needs = source.Needs;
    private ClusterFloors? _floors;

    /// <summary>Whether it is a restore, or an import into a new, empty cluster.</summary>
    private bool _isIntoNewCluster;

    /// <summary>Whether a cluster with a total order is known to have <c>store.revisions = off</c>.</summary>
    private bool _hasRevisionsOff;

    /// <summary>When the backup ended, in microseconds since 1970; null if the file does not say.</summary>
    private long? SavedAt => summary.Origin?.Time;

    private long SavedRevision => Math.Max(summary.Revision, summary.Origin?.Revision ?? 0);

    /// <summary>
    /// The bound on the old cluster's fencing tokens, which may be revisions. The tokens of the locks in the file are
    /// raised separately (<see cref="LockFloor"/>).
    /// </summary>
    private long SavedFence => Math.Max(summary.Revision, summary.Origin?.Fence ?? 0);

    /// <summary>The revision that the old cluster may have reached by now.</summary>
    private long OldRevision => EstimateCurrent(SavedRevision);

    /// <summary>The fencing token that the old cluster may have reached by now.</summary>
    private long OldFence => EstimateCurrent(SavedFence);

    /// <summary>Checks that the cluster can store every key as it was saved.</summary>
    /// <param name="timeToLive">The user's choice for leases that have none in the file.</param>
    /// <exception cref="PaxiFailedException">It cannot.</exception>
    public void CheckFile(TimeSpan? timeToLive)
    {
        if (_needs.WhyTotalOrder is { } sizeProblem && !protocol.HasTotalOrder)
        {
            throw Failed(sizeProblem);
        }

        RequireLeases(areSupported: !protocol.LacksRevisions);
        if (summary.WithoutTimeToLive > 0 && timeToLive is null)
        {
            throw Failed($"the file has no TTL for {BackupFile.Keys(summary.WithoutTimeToLive)} with a lease; "
                + "choose their TTL with --ttl, such as --ttl 30d");
        }

        if (protocol.HasTotalOrder)
        {
            CheckSharedLeases();
            CheckKeysBelowLocks();
        }
        else
        {
            CheckLeasesOfSingleKeys();
            ReportAssumedLocks();
        }

        if (_needs.Locks.WithUnknownLeader.ToList() is [var election, ..] all)
        {
            var others = all.Count > 1 ? $" and {all.Count - 1} more" : "";
            Warn($"The file does not show the leader of the election {Shown(election)}{others}. "
                + "Such an election stays held for one TTL, by a leader with an empty value.");
        }
    }

    /// <param name="floor">The result of <see cref="BeforeRestoreAsync"/> or <see cref="BeforeImportAsync"/>.</param>
    /// <param name="timeToLive">As for <see cref="CheckFile"/>.</param>
    /// <exception cref="PaxiFailedException">The cluster has not answered.</exception>
    public async Task<KeyImport> CreateImportAsync(
        StoreCall call, LockFloor? floor, TimeSpan? timeToLive, CancellationToken cancellation)
    {
        _hasRevisionsOff |= protocol.HasTotalOrder && _needs.Locks.HasHeldRecords
            && await ClusterProtocol.HasRevisionsOffAsync(call, cluster, cancellation);
        return CreateImport(
            command => call.Client.SendAsync(command with { Timeout = call.Timeout }, cancellation), floor, timeToLive,
            cancellation);
    }

    /// <summary>
    /// Creates an empty store with raised revisions and fencing tokens, and the import that fills it. This replaces
    /// <see cref="BeforeRestoreAsync"/> for a cluster that does not exist yet.
    /// </summary>
    /// <param name="settings">The settings of the replicas.</param>
    public (InitialStore Store, KeyImport Import) CreateInitialImport(
        StateLayout layout, PaxiSettings settings, long? historyBytes, TimeSpan? timeToLive,
        CancellationToken cancellation)
    {
        _isIntoNewCluster = true;
        var now = DateTimeOffset.UtcNow;
        var revision = protocol.HasTotalOrder
            ? Math.Max(OldRevision, OldFence)
            : Math.Max(OldRevision, settings.Section.GetLong(StoreBodies.RevisionFloorSetting));
        ClusterFloors.WarnIfAhead(context, Math.Max(revision, OldFence), now);
        _floors = protocol.HasTotalOrder ? null : new ClusterFloors(cluster, []);
        var floors = _floors?.Choose(revision, OldFence, now);
        var store = new InitialStore(
            layout, ReplicaHost.CreateStore(settings), settings.Section, floors ?? new RaiseFloors(0, 0), historyBytes);
        if (floors is null && store.Execute(new BumpRevision(ClockFloor.Above(revision, now))) is { Error: { } error })
        {
            throw Failed($"revisions and fencing tokens cannot be raised above those of the old cluster: {error}");
        }

        var lockFloor = floors is null ? null : new LockFloor(floors.Fence, SavedAt);
        return (store, CreateImport(ExecuteAsync, lockFloor, timeToLive, cancellation));

        Task<Reply> ExecuteAsync(Command command)
        {
            cancellation.ThrowIfCancellationRequested();
            return Task.FromResult(store.Execute(command));
        }
    }

    /// <summary>Checks the quota, reports a different placement, and raises the revisions and fencing tokens.</summary>
    /// <returns>The lower bound for the tokens of restored locks; null if the protocol has a total order.</returns>
    /// <exception cref="PaxiFailedException">The restore must not proceed.</exception>
    public async Task<LockFloor?> BeforeRestoreAsync(
        StoreCall call, SavedPlacement? placement, CancellationToken cancellation)
    {
        _isIntoNewCluster = true;
        await CheckQuotaAsync(cancellation);
        _floors = await ReadFloorsAsync(cancellation);
        placement?.ReportDifferences(context.Error, _floors?.Newest?.Placement?.ToPlacement());
        if (!protocol.HasTotalOrder)
        {
            return await RaiseFloorsAsync(call, _floors, cancellation);
        }

        await BumpRevisionAsync(call, cancellation);
        return null;
    }

    /// <summary>
    /// Treats an import into a new, empty cluster as a restore. Raising the revisions of any other cluster would
    /// disturb the watches of other applications, so the user must decide if they are lower than the file's.
    /// </summary>
    /// <param name="keepsRevisions">Whether the user accepts lower revisions and fencing tokens.</param>
    /// <returns>The lower bound for the tokens of imported locks; null if the protocol has a total order.</returns>
    /// <exception cref="PaxiException">The import must not proceed.</exception>
    public async Task<LockFloor?> BeforeImportAsync(StoreCall call, bool keepsRevisions, CancellationToken cancellation)
    {
        if (!keepsRevisions)
        {
            var (isNew, isBehind) = protocol.HasTotalOrder
                ? await CompareRevisionAsync(call, cancellation)
                : await CompareFloorsAsync(call, cancellation);
            if (isNew)
            {
                return await BeforeRestoreAsync(call, placement: null, cancellation);
            }

            if (isBehind)
            {
                throw Failed("this cluster may issue lower revisions or fencing tokens than the file's cluster did. "
                    + "If clients keep those numbers, first run "
                    + $"`paxi bump-revision --above {Math.Max(OldRevision, OldFence)}`, which ends the watches and "
                    + "locks of all applications. Otherwise pass --keep-revisions");
            }
        }

        return protocol.HasTotalOrder ? null : LockFloorFromClock();
    }

    /// <summary>Call this after the writes, during which the clock usually passes the raised floor.</summary>
    public Task FinishAsync(CancellationToken cancellationToken) =>
        _floors?.UntilClockPassesAsync(cancellationToken) ?? Task.CompletedTask;

    private KeyImport CreateImport(
        Func<Command, Task<Reply>> send, LockFloor? floor, TimeSpan? timeToLive, CancellationToken cancellation)
    {
        var hasRevisionsInOrder = protocol.HasTotalOrder && !_hasRevisionsOff;
        var leases = new LeaseImport(send, protocol.HasTotalOrder, timeToLive, cancellation);
        var locks = new LockImport(command => RepeatedWrite.SendAsync(() => send(command), cancellation), floor);
        var holders = new HolderImport(_needs.Locks, leases, locks, floor)
        {
            ConvertsRecords = hasRevisionsInOrder && _needs.Locks.HasHeldRecords,
            IsClusterInUse = !_isIntoNewCluster,
            SavedRevision = summary.Revision,
        };
        return new(context, send, protocol, source, summary, holders, cancellation)
        {
            WritesBatches = hasRevisionsInOrder,
        };
    }

    private async Task<(bool IsNew, bool IsBehind)> CompareRevisionAsync(StoreCall call, CancellationToken cancellation)
    {
        // With a total order, fencing tokens are revisions. A file that has a time is from wpaxos, whose tokens follow
        // the clock, so that time counts too.
        var highest = Math.Max(Math.Max(SavedRevision, SavedFence), SavedAt ?? 0);
        var status = await call.DoAsync<StoreStatus>(new GetStoreStatus());
        var isBehind = status.Revision < highest;
        var isNew = status.Keys == 0 && (status.Revision <= 1 || isBehind);
        return (isNew, !isNew && isBehind && !await ClusterProtocol.HasRevisionsOffAsync(call, cluster, cancellation));
    }

    /// <summary>Each key has its own revisions, so only the floors can show that this cluster is not behind.</summary>
    private async Task<(bool IsNew, bool IsBehind)> CompareFloorsAsync(StoreCall call, CancellationToken cancellation)
    {
        var isNew = await IsEmptyAsync(call);
        var isFromThisCluster = summary.Origin?.Cluster is { } id && id == (call.Client as PaxiClient)?.ClusterId;
        if (isNew || isFromThisCluster || (SavedRevision, SavedFence) is (0, 0))
        {
            return (isNew, false);
        }

        return (false, protocol.HasFloors
            ? !(await ClusterFloors.ReadAnyAsync(cluster, cancellation)).AreAtLeast(SavedRevision, SavedFence)
            : protocol.HasKeyRevisions && !protocol.HasFloorSetting);
    }

    /// <summary>False for a user who may read only some keys, and for a protocol without scans.</summary>
    private static async Task<bool> IsEmptyAsync(StoreCall call)
    {
        try
        {
            // One replica can show that there are keys, even while a zone is down. It cannot show that there are none,
            // because it may be behind, or not store them.
            return await FindsNoKeyAsync(ReadMode.Any) && await FindsNoKeyAsync(ReadMode.Log);
        }
        catch (PaxiException fault) when (fault.Reply is { Store: StoreRefusal }
            or { FailureKind: FailureKind.PermissionDenied or FailureKind.Unsupported or FailureKind.Invalid })
        {
            return false;
        }

        async Task<bool> FindsNoKeyAsync(ReadMode mode)
        {
            var scan = new Scan(KeyRange.All) { Limit = 1, KeysOnly = true, IncludesReleasedLocks = true, Mode = mode };
            return (await call.ScanAsync(scan)).Entries is [];
        }
    }

    private static PaxiFailedException Failed(string error) => new(Replies.Failed(error));

    private static string Shown(string name) => ValueText.Show(KeyEncoding.GetBytes(name), 80);

    private void CheckSharedLeases()
    {
        if (_needs.MostKeysOfOneLease > StoreLimits.LeaseKeys)
        {
            throw Failed($"a lease has at most {StoreLimits.LeaseKeys} keys, and one in the file has "
                + $"{_needs.MostKeysOfOneLease}; remove \"lease\" from their lines to give each key its own TTL");
        }
    }

    /// <summary>With a total order, any key directly below the name of a lock is a contender, and would lead.</summary>
    private void CheckKeysBelowLocks()
    {
        if (_needs.Locks.HasHeldRecords && source.Entries().FirstOrDefault(_needs.Locks.WouldContend) is { } entry)
        {
            throw Failed($"the protocol has a total order, so the key {Shown(entry.Key)} would take the place of the "
                + "holder of the lock above it; use a cluster of wpaxos, or rename that key or release the lock, and "
                + "save the keys again");
        }
    }

    private void ReportAssumedLocks()
    {
        if (_needs.Locks.HasQueues && source.Entries().FirstOrDefault(_needs.Locks.MayBeData) is { } entry)
        {
            Warn($"Keys that are named after their lease, such as {Shown(entry.Key)}, may hold a lock. Their prefix "
                + $"therefore also gets the key {LockWrites.StateSuffix[1..]}. Delete it if the prefix is no lock.");
        }
    }

    private void CheckLeasesOfSingleKeys()
    {
        var longest = _needs.LongestTimeToLive;
        var limit = KeyLeases.TimeToLiveOf(KeyLeases.NewId(StoreLimits.MaxTimeToLive, random: 0));
        if (longest > limit)
        {
            throw Failed($"the protocol has no total order, so a TTL is at most {limit.TotalSeconds:F0} seconds, and "
                + $"a key would get {longest.TotalSeconds:F0}; use a cluster of paxos, or a shorter TTL");
        }

        if (_needs.Locks.TooLargeForRecord is { } name)
        {
            throw Failed($"the protocol has no total order, and the name or the value of the lock {Shown(name)} is too "
                + "long for it; use a cluster of paxos, or a file in which that lock is not held");
        }

        if (_needs.SharedLeases > 0)
        {
            Warn($"The protocol has no total order, so keys cannot share a lease, as they do in {_needs.SharedLeases} "
                + "of the file's leases. Each key gets its own lease with the same TTL, and expires on its own.");
        }
    }

    private void Warn(string warning) => context.Error.WriteLine($"warning: {warning}");

    /// <returns>Floors that can be raised; null for a protocol without floors.</returns>
    private async Task<ClusterFloors?> ReadFloorsAsync(CancellationToken cancellation)
    {
        if (protocol.HasTotalOrder)
        {
            return null;
        }

        // The configuration may name another protocol without a total order than the one that runs.
        await cluster.FollowVotersAsync(cancellation);
        var floors = await ClusterFloors.ReadAsync(cluster, cancellation);
        if (floors.Obstacle is not { } obstacle)
        {
            return floors;
        }

        return protocol.HasFloors ? throw Failed(obstacle.Error) : null;
    }

    /// <summary>Estimates how far the old cluster may have advanced a number since the backup.</summary>
    private long EstimateCurrent(long saved) => ClockFloor.Aged(saved, SavedAt, DateTimeOffset.UtcNow);

    /// <summary>
    /// The bound for locks if no floor is raised: the current time, without the day that <see cref="ClockFloor"/> adds.
    /// Fencing tokens then follow the holders' clocks. A lock that was moved a day ahead would lose that protection,
    /// because its token would go back when its key is deleted.
    /// </summary>
    private LockFloor LockFloorFromClock() => new(ClockFloor.Microseconds(DateTimeOffset.UtcNow), SavedAt);

    private async Task BumpRevisionAsync(StoreCall call, CancellationToken cancellation)
    {
        var reply = await RevisionBump.BeforeRestoreAsync(context, call, Math.Max(OldRevision, OldFence), cancellation);
        if (reply.Outcome == Outcome.Done)
        {
            return;
        }

        // A store with revisions turned off issues no revisions or fencing tokens that could repeat.
        if (reply.Store is StoreRefusal && await ClusterProtocol.HasRevisionsOffAsync(call, cluster, cancellation))
        {
            RequireLeases(areSupported: false);
            _hasRevisionsOff = true;
            return;
        }

        throw NotRaised(reply.Error, reply.FailureKind);
    }

    private async Task<LockFloor> RaiseFloorsAsync(
        StoreCall call, ClusterFloors? floors, CancellationToken cancellation)
    {
        if (floors is null)
        {
            RevisionBump.WarnWithoutFloor(Warn, protocol);
            return LockFloorFromClock();
        }

        try
        {
            return new(
                (await floors.RaiseAsync(context, OldRevision, OldFence, call.Timeout, cancellation)).Fence, SavedAt);
        }
        catch (PaxiUnknownOutcomeException unconfirmed)
        {
            throw Failed(unconfirmed.Reply.Error!);
        }
        catch (DeniedException denied)
        {
            throw NotRaised(denied.Message, FailureKind.PermissionDenied);
        }
    }

    /// <summary>Reports a definite failure: whether or not the numbers have risen, no key was written.</summary>
    private static PaxiFailedException NotRaised(string? reason, FailureKind? kind)
    {
        var advice = kind == FailureKind.PermissionDenied
            ? "run the command as a user with the permission members"
            : "check `paxi status`, and run the command again";
        var reply = Replies.Failed(
            $"revisions and fencing tokens cannot be raised above those of the old cluster: {reason}; {advice}");
        return new(kind is { } known ? reply with { FailureKind = known } : reply);
    }

    private void RequireLeases(bool areSupported)
    {
        if (!areSupported && summary.Leased > 0)
        {
            throw Failed($"the file has {BackupFile.Keys(summary.Leased)} with a lease, and this cluster has no "
                + "leases; use paxos, raft or wpaxos with store.revisions enabled");
        }
    }

    private Task CheckQuotaAsync(CancellationToken cancellation) =>
        RestoreQuota.CheckAsync(cluster, RestoreQuota.NeededBy(_needs, protocol), cancellation);
}
