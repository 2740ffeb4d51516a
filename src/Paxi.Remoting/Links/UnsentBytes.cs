namespace Paxi.Actors.Links;

/// <summary>
/// How many bytes a connection has not written to its socket yet. It is 0 once the connection closes.
/// </summary>
internal sealed class UnsentBytes
{
    private volatile int _value;

    /// <summary>Set by the connection, one thread at a time.</summary>
    public int Value
    {
        get => _value;
        set => _value = value;
    }
}
