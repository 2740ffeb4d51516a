namespace Paxi.Actors.Store;

/// <summary>What both kinds of the client's own locks offer beyond the public interfaces.</summary>
internal interface IClientLock : ILeadership
{
    /// <inheritdoc cref="HeldLease.LostUnreleased"/>
    CancellationToken LostUnreleased { get; }

    /// <inheritdoc cref="HeldLease.TimeLeft"/>
    TimeSpan TimeLeft { get; }

    /// <summary>Reports the lock as lost and stops renewing it. Disposing of it then releases it at once.</summary>
    void Lose();

    /// <summary>Stops renewing the lock without releasing it, so that another process can continue.</summary>
    LockHandle Detach();
}
