namespace Paxi.Actors.Clients;

/// <summary>
/// The expected value of a compare-and-set. Pass an array, where null means that the key must be absent.
/// </summary>
/// <remarks>
/// C# converts a null array to an empty <see cref="ReadOnlyMemory{T}"/>. A parameter of type <c>byte[]</c> would
/// prevent that, but would reject the argument <c>new(bytes)</c>. This type has the constructors for such calls.
/// </remarks>
public readonly struct ExpectedBytes
{
    private readonly ReadOnlyMemory<byte> _value;

    /// <inheritdoc cref="ReadOnlyMemory{T}(T[])"/>
    public ExpectedBytes(byte[]? array) => _value = array;

    /// <inheritdoc cref="ReadOnlyMemory{T}(T[], int, int)"/>
    public ExpectedBytes(byte[]? array, int start, int length) => _value = new(array, start, length);

    /// <summary>A null array stays null.</summary>
    public static implicit operator ExpectedBytes?(byte[]? array) =>
        array is null ? default(ExpectedBytes?) : new ExpectedBytes(array);

    /// <summary>This conversion also makes the compiler prefer the overloads that take this type.</summary>
    public static implicit operator ReadOnlyMemory<byte>?(ExpectedBytes? expected) => expected?._value;
}
