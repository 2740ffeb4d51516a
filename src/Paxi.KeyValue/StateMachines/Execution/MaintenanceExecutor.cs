using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>Executes the commands that limit the history and old versions, or bump the revision.</summary>
internal sealed class MaintenanceExecutor(KeyValueStore owner, MvccStore store, LeaseExecutor leases, WorkBudget budget)
{
    private Retention Retention => owner.Retention;

    public void Get()
    {
        budget.WriteNumber(store.Revision == 0 ? 0 : store.History.MaxBytes + 1);
        budget.WriteNumber(owner.MaxVersions);
        budget.WriteNumber((Retention.MaxOldVersionBytes + 1) ?? 0);
        budget.WriteNumber(store.Keys.OldVersionBytes);
        budget.Result.Bool(Retention.TrimFrom is not null);
    }

    public void Set(SetRetention set)
    {
        if (set.HistoryBytes is { } historyBytes)
        {
            RequireRevisions();
            store.History.Resize(historyBytes);
        }

        // A running trim has used the old limits for its first keys, so lower limits restart it.
        var keepsLess = set.MaxVersions < owner.MaxVersions || set.MaxOldVersionBytes < store.Keys.OldVersionBytes;
        Retention.MaxVersions = set.MaxVersions ?? Retention.MaxVersions;
        Retention.MaxOldVersionBytes = set.MaxOldVersionBytes ?? Retention.MaxOldVersionBytes;
        Retention.TrimFrom = keepsLess ? [] : Retention.TrimFrom;
        Retention.Trim(store.Keys, owner.MaxVersions);
        Get();
    }

    public void Trim(TrimVersions trim) => Set(trim.MaxOldVersionBytes >= Retention.MaxOldVersionBytes
        ? new SetRetention()
        : new SetRetention { MaxOldVersionBytes = trim.MaxOldVersionBytes });

    public void Bump(BumpRevision bump)
    {
        RequireRevisions();
        if (bump.ExpiresLeases)
        {
            leases.ExpireAll();
        }

        // A watch that is up to date reads from the next revision, so that one is skipped too.
        var revision = Math.Max(bump.Revision, store.Revision + 2);

        // The counter of the lease IDs skips as far as the revision does.
        store.Leases.IdCounter += revision - store.Revision;
        store.SkipTo(revision);
        Retention.ResetRevision = revision;
    }

    /// <summary>The client enables revisions when it gets this refusal, and then resends the command.</summary>
    private void RequireRevisions()
    {
        if (store.Revision == 0)
        {
            throw StoreRefusals.Of(StoreFault.NotBegun, StoreRefusals.NotBegun);
        }
    }
}
