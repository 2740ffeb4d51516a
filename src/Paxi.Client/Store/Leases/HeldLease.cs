namespace Paxi.Actors.Store;

/// <summary>The holder's handle of a lease that this client renews.</summary>
internal sealed class HeldLease(StoreClientBase store, LeaseRenewer renewer, LeaseState state) : ILease
{
    private Task? _revoked;

    public long Id => state.Id;

    public TimeSpan TimeToLive => state.TimeToLive;

    public CancellationToken Lost => CheckedToken(state.Lost);

    /// <summary>Like <see cref="Lost"/>, but disposing of the lease does not cancel it.</summary>
    public CancellationToken LostUnreleased => CheckedToken(state.LostUnreleased);

    public long LostAt => state.LostAt;

    /// <summary>The time until the lease counts as lost, unless it is renewed. It can be negative.</summary>
    public TimeSpan TimeLeft => TimeSpan.FromTicks(LostAt - store.Now);

    /// <inheritdoc cref="LeaseRenewer.Lose"/>
    public void Lose() => renewer.Lose(state);

    /// <summary>Stops renewing the lease without revoking it.</summary>
    public void Detach()
    {
        renewer.Release(state);
        store.Runtime.Cancel(state.Lost);
    }

    public ValueTask DisposeAsync()
    {
        Detach();
        _revoked ??= store.CleanUpAsync((StoreCommand?)state.Key?.Release() ?? new RevokeLease(Id));
        return new ValueTask(_revoked);
    }

    private CancellationToken CheckedToken(CancellationTokenSource source)
    {
        if (store.Now >= LostAt)
        {
            Lose();
        }

        return source.Token;
    }
}
