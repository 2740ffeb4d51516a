namespace Paxi.Actors.Store;

/// <summary>An entry of the <see cref="StoreCommandTable"/>.</summary>
/// <param name="Level">The level on which the voters must have agreed before the command enters the log.</param>
/// <param name="Operation">The value of <c>db.operation.name</c> in the client's telemetry.</param>
internal sealed record StoreCommandInfo(
    FeatureLevel Level, StoreAccess Access, StoreGrowth Growth, StoreSender Sender, string Operation)
{
    /// <summary>Whether a client may send it.</summary>
    public bool IsOfClients => Sender is StoreSender.Client or StoreSender.Admin;
}

/// <summary>Whether a command may change the store.</summary>
internal enum StoreAccess
{
    Reads,
    Writes,

    /// <summary>It depends on the commands that this one contains.</summary>
    Varies,
}

/// <summary>What the quota is charged when a client sends a command.</summary>
internal enum StoreGrowth
{
    /// <summary>Nothing, so a full store still accepts the command.</summary>
    None,

    /// <summary>The command adds data, which must fit into the quota.</summary>
    Data,

    /// <summary>Like <see cref="Data"/>, unless a rule in <c>GrowingCommands</c> exempts its content.</summary>
    Varies,
}

/// <summary>Who may send a command.</summary>
internal enum StoreSender
{
    /// <summary>The byte does not start a command.</summary>
    Nobody,
    Client,

    /// <summary>A client with an operator's permission, because the command affects all clients.</summary>
    Admin,

    /// <summary>A gateway makes or marks the command.</summary>
    Gateway,
}
