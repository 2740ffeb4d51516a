namespace Paxi.Actors.Remoting;

/// <summary>How many bytes wait in a connection for its socket; 0 from its end on.</summary>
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
