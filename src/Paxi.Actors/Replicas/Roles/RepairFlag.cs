namespace Paxi.Actors.Replicas;

/// <summary>
/// Set while the journal lacks decided state and is being repaired. The learner sets it and the epochs actor reads it.
/// It is not a message, because it must be visible before any role reports Synced, and survive restarts of the roles.
/// </summary>
internal sealed class RepairFlag
{
    private volatile bool _value;

    public bool Value
    {
        get => _value;
        set => _value = value;
    }
}
