using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Keeps the old versions of keys from using up the quota. When they pass their share of what this replica may hold, it
/// proposes that share as their limit. It also proposes the steps in which the store drops the versions that are over a
/// lowered limit. Until one of those is needed, it has no timer and sends nothing.
/// </summary>
/// <param name="open">Creates a dedicated session for the trim commands.</param>
internal sealed class VersionTrimmer(
    StoreMonitor monitor, StoreFeatures features, ITimerScheduler timers, Func<GatewaySession> open)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private GatewaySession? _session;
    private bool _isPausing;

    /// <summary>
    /// Takes the next step if one is needed and due. It is cheap enough to be called for every request.
    /// </summary>
    /// <param name="quotaBytes">This replica's quota. The store's own size limit applies as well.</param>
    public void Check(long quotaBytes)
    {
        var budget = Math.Min(
            Math.Min(quotaBytes, monitor.MaxContentBytes) / VersionBudget.Share, StoreLimits.MaxOldVersionBytes);
        var isOver = features.AllowsRevisions && monitor.OldVersionBytes > budget;
        if (_isPausing || !(isOver || monitor.IsTrimming))
        {
            return;
        }

        var command = new WireWriter(24);
        StoreCommandWriter.Write(new TrimVersions(isOver ? budget : StoreLimits.MaxOldVersionBytes), command);
        (_session ??= open()).Propose(command.ToArray());
        _isPausing = true;
        timers.StartSingleTimer(StoreSignal.TrimDue, StoreSignal.TrimDue, Interval);
    }

    /// <summary>Called when the pause is over, or when the store has begun to trim.</summary>
    public void Resume(long quotaBytes)
    {
        _isPausing = false;
        Check(quotaBytes);
    }

    public void Take(IClientReply reply) => _session?.Take(reply);
}
