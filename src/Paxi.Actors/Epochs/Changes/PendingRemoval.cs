namespace Paxi.Actors.Epochs;

/// <summary>
/// Delays the visible end of a change that removes voters until a majority of the new voters has the new epoch on disk.
/// </summary>
/// <remarks>
/// The new epoch may be decided while only removed replicas know it. If those exit then, and the others restart, the
/// others are left in the joint epoch without a majority of the old voters, and can never leave it.
/// </remarks>
internal sealed class PendingRemoval
{
    private readonly List<Action> _waiting = [];
    private Epoch? _epoch;

    /// <summary>Whether the new voters have yet to confirm the epoch.</summary>
    public bool IsPending => _epoch is not null;

    /// <summary>Call this when an epoch has become durable here.</summary>
    /// <param name="before">The epoch that was durable until now; null for none.</param>
    /// <param name="epoch">The new one.</param>
    public void Begin(Epoch? before, Epoch epoch)
    {
        // A later epoch proves that a majority had stored the pending one: only they could decide it.
        Release();

        // Only a cluster with an ID confirms its epochs.
        if (!epoch.IsJoint && epoch.Identity is not null && before?.Members.Except(epoch.Voters).Any() == true)
        {
            _epoch = epoch;
        }
    }

    /// <summary>Runs the action now, or as soon as the epoch is confirmed.</summary>
    public void WhenConfirmed(Action action)
    {
        if (IsPending)
        {
            _waiting.Add(action);
        }
        else
        {
            action();
        }
    }

    /// <summary>Runs the waiting actions if the heartbeats show that a majority has stored the epoch.</summary>
    public void Check(EpochPeers peers)
    {
        if (_epoch is { } epoch && 2 * Unconfirmed(epoch, peers).Count() < epoch.Voters.Length)
        {
            Release();
        }
    }

    /// <summary>The voters to ask again, because something waits for them.</summary>
    public IEnumerable<ReplicaId> ToAsk(EpochPeers peers) =>
        _epoch is { } epoch && _waiting.Count > 0 ? Unconfirmed(epoch, peers) : [];

    private static IEnumerable<ReplicaId> Unconfirmed(Epoch epoch, EpochPeers peers) =>
        epoch.Voters.Where(voter => (peers.NumberOf(voter) ?? 0) < epoch.Number);

    private void Release()
    {
        _epoch = null;
        _waiting.ForEach(static action => action());
        _waiting.Clear();
    }
}
