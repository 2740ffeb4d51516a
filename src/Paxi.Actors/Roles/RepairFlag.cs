namespace Paxi.Actors.Replicas;

/// <summary>
/// Whether the journal lacks decided state until a repair ends. The learner sets it and the epochs read it. It is not a
/// message, because it must hold before another role reports that it is synced, and across restarts of the roles.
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
