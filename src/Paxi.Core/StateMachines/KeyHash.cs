using System.Runtime.InteropServices;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The hash of a key: the runtime's own for text (Marvin, keyed anew in each process), so that nobody can choose keys
/// that collide. It differs between replicas, and so nothing may ever depend on an order by it.
/// </summary>
internal static class KeyHash
{
    public static int Of(ReadOnlySpan<byte> key)
    {
        var hash = string.GetHashCode(MemoryMarshal.Cast<byte, char>(key));
        return (key.Length & 1) == 0 ? hash : (hash * 31) + key[^1];
    }
}
