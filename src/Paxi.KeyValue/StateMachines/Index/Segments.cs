namespace Paxi.Actors.StateMachines;

/// <summary>An unbounded array. Its segments are allocated on first write, so growing copies no elements.</summary>
internal sealed class Segments<T>
    where T : unmanaged
{
    private const int Bits = 9;
    private const int Mask = (1 << Bits) - 1;

    private T[]?[] _segments = [];

    /// <summary>A writable reference to an element.</summary>
    public ref T this[int index]
    {
        get
        {
            var segment = index >> Bits;
            if (segment >= _segments.Length)
            {
                Array.Resize(ref _segments, (segment + 1) * 2);
            }

            // Pinned arrays are never copied by the garbage collector.
            return ref (_segments[segment] ??= GC.AllocateArray<T>(1 << Bits, pinned: segment > 0))[index & Mask];
        }
    }

    /// <summary>Reads an element. Returns the default value if it was never written.</summary>
    public T Read(int index) =>
        index >> Bits < _segments.Length && _segments[index >> Bits] is { } segment ? segment[index & Mask] : default;
}
