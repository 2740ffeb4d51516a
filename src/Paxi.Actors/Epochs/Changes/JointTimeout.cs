namespace Paxi.Actors.Epochs;

/// <summary>
/// Decides when a joint epoch (the middle step of a membership change, with the old and the new voters) has lasted too
/// long and must be rolled back. Every member does this, because the replica that drives the change may fail. They need
/// not agree: a rollback is always safe, and consensus chooses between it and the completion.
/// </summary>
internal sealed class JointTimeout(IEpochHost host, IEpochState state, EpochOptions options, MembershipRules rules)
{
    /// <summary>The last epoch that became durable, and when. After a restart, the time counts from there.</summary>
    private (long Number, TimeSpan At) _entered = (state.Number, host.Now);

    private TimeSpan? _syncProgressAt;
    private TimeSpan? _resumedAt;
    private TimeSpan _lastInterval = host.Now;

    public bool HasExpired => state.Current is { IsJoint: true } epoch && epoch.Number == _entered.Number
        && host.Now - _entered.At >= For(epoch.Generation.PendingLoss) && Extension is null;

    /// <summary>
    /// Whether the joint epoch removes a lost zone that has answered since. That zone serves nothing meanwhile, and
    /// completing the removal would discard writes that are not lost.
    /// </summary>
    public bool HasZoneReturned => state.Current is { Generation.PendingLoss: not null } removal
        && removal.Number == _entered.Number && rules.HasHeardZone(removal, since: _entered.At);

    /// <summary>
    /// How much longer the joint epoch waits because a voter is making progress in copying the state, or because this
    /// member was paused; null if neither applies. A rollback would make the next attempt read all keys again.
    /// </summary>
    public TimeSpan? Extension => _syncProgressAt + options.ChangeTimeout - host.Now is { Ticks: > 0 } timeLeft
        && rules.AreNewVotersHeardSince(host.Now - (options.ChangeTimeout / 2))
            ? timeLeft
            : TimeLeftAfterPause;

    /// <summary>
    /// A member that was paused, or loaded its journal, has missed the reports of progress. Its timeout therefore
    /// starts again, as after a restart.
    /// </summary>
    private TimeSpan? TimeLeftAfterPause =>
        ResumedAt + options.ChangeTimeout - host.Now is { Ticks: > 0 } timeLeft ? timeLeft : null;

    /// <summary>The end of the last pause. Other messages may be handled before the overdue interval.</summary>
    private TimeSpan? ResumedAt =>
        host.Now - _lastInterval > (options.ChangeTimeout / 4) + (2 * options.HeartbeatInterval) ? host.Now : _resumedAt;

    /// <summary>
    /// The timeout of a change. The removal of a lost zone also waits for that zone's locks to end, and a survivor that
    /// restarts begins that wait again.
    /// </summary>
    public TimeSpan For(ZoneLoss? loss) => options.ChangeTimeout + (2 * (loss?.ClosedFor ?? TimeSpan.Zero));

    /// <summary>Call this in every heartbeat interval.</summary>
    public void OnInterval() => (_resumedAt, _lastInterval) = (ResumedAt, host.Now);

    public void OnEpochDurable() => _entered = (state.Number, host.Now);

    public void OnSyncAdvanced(ReplicaId replica)
    {
        if (!state.Current.IsJoint || state.Current.Voters.Contains(replica))
        {
            _syncProgressAt = host.Now;
        }
    }
}
