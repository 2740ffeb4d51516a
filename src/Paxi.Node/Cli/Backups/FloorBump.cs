using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>
/// Runs <c>bump-revision</c> for wpaxos. It raises the <see cref="ClusterFloors"/>, and then rewrites the record of
/// each existing lock. The floor of fencing tokens affects only locks without a record, and all replicas must execute a
/// write identically, so the existing records need writes of their own.
/// </summary>
internal sealed class FloorBump(
    CliContext context, StoreCall call, IClusterAccess cluster, ClusterProtocol protocol,
    CancellationToken cancellation)
{
    private const int LocksAtOnce = 128;

    /// <summary>The limit of compare-and-swap attempts. A lock that changes more often is still in use.</summary>
    private const int MaxWrites = 10;

    /// <param name="known">The highest revision or fencing token that clients saw, or 0.</param>
    public async Task<int> RunAsync(long known)
    {
        await cluster.FollowVotersAsync(cancellation);
        var floors = await ClusterFloors.ReadAsync(cluster, cancellation);
        if (FindObstacle(floors, known) is { } obstacle)
        {
            return call.NotDone(Outcome.Failed, "failed, without effect", obstacle);
        }

        var isRaised = false;
        try
        {
            var raised = await floors.RaiseAsync(context, known, known, call.Timeout, cancellation);
            isRaised = true;
            await floors.UntilClockPassesAsync(cancellation);
            await RaiseLocksAsync(new LockFloor(raised.Fence));
            var keys = protocol.AreRevisionsOff
                ? "store.revisions is off, so only keys that have revisions"
                : "the keys";
            return call.Done(
                $"{keys} continue above revision {raised.Revision}; every holder has lost its lock, which is free "
                    + "after its TTL",
                json => json.WriteNumber("revision", raised.Revision));
        }
        catch (PaxiException fault)
        {
            return isRaised
                ? call.NotDone(fault.Reply.Outcome, "raised the revisions, but not all fencing tokens",
                    $"{fault.Reply.Error}; run it again before you start the clients")
                : call.NotDone(fault.Reply.Outcome, "unknown whether it took effect", fault.Reply.Error);
        }
    }

    private string? FindObstacle(ClusterFloors floors, long known)
    {
        if (protocol.HasFloors && floors.Obstacle is { Kind: FloorsObstacleKind.Silence } silence)
        {
            return silence.Error;
        }

        if (!floors.CanRaise && protocol.LacksRevisions)
        {
            return "the cluster has no revisions to raise, because its protocol has none or store.revisions is off";
        }

        var setting = $"set {StoreBodies.RevisionFloorSetting} = {ClockFloor.Above(known, DateTimeOffset.UtcNow)} on "
            + "every replica and restart them, which protects revisions but not fencing tokens";
        return !floors.CanRaise
            ? "the protocol has no total order, and no replica can raise its floors. That needs wpaxos with a finished "
                + $"upgrade, the replicas' own addresses, and the permission to read their members. Otherwise {setting}"
            : floors.Silent.Any()
            ? $"no floors were reported by {string.Join(", ", floors.Silent)}; start every voter or remove those that "
                + "are lost, check `paxi status`, and run the command again"
            : null;
    }

    private async Task RaiseLocksAsync(LockFloor floor)
    {
        for (var scan = new Scan(KeyRange.All) { KeysOnly = true, IncludesReleasedLocks = true }; ;)
        {
            var page = await call.ScanAsync(scan);
            var locks = page.Entries
                .Where(static entry => entry.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal))
                .Select(static entry => new KeyLock(entry.Key[..^LockWrites.StateSuffix.Length]));
            foreach (var batch in locks.Chunk(LocksAtOnce))
            {
                await Task.WhenAll(batch.Select(keys => RaiseLockAsync(keys, floor)));
            }

            if (!page.HasMore)
            {
                return;
            }

            scan = scan with { Range = scan.Range.After(page.Entries[^1].Key) };
        }
    }

    /// <summary>A held lock stays held for its time to live, under a token that nobody has.</summary>
    private async Task RaiseLockAsync(KeyLock keys, LockFloor floor)
    {
        var record = await SendAsync(keys.ReadState(ReadMode.Log));
        var lowerBound = floor.Of(record?.Fence ?? 0, DateTimeOffset.UtcNow);
        for (var writes = 0; record?.Fence <= lowerBound; writes++)
        {
            if (writes == MaxWrites)
            {
                throw new PaxiFailedException(Replies.Failed(
                    $"the lock {keys.Name} keeps changing, so a client is still running"));
            }

            record = await SendAsync(keys.Replace(record, record.Above(lowerBound)));
        }
    }

    /// <returns>The record that the command has found; null if it has written, or there is none.</returns>
    private async Task<LockRecord?> SendAsync(Conditional command)
    {
        var reply = await RepeatedWrite.SendAsync(
            () => call.Client.SendAsync(command with { Timeout = call.Timeout }, cancellation), cancellation);
        return reply.Outcome != Outcome.Done ? throw StoreClient.Fault(reply)
            : KeyLock.Found((ConditionalResult)reply.Store!) is { } bytes ? LockRecord.Parse(bytes)
            : null;
    }
}
