using System.Runtime.InteropServices;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Hashes keys with the runtime's string hash (Marvin, seeded randomly in each process), so that an attacker cannot
/// choose keys that collide. The hash differs between replicas, so nothing may depend on hash order.
/// </summary>
internal static class KeyHash
{
    public static int Of(ReadOnlySpan<byte> key)
    {
        var hash = string.GetHashCode(MemoryMarshal.Cast<byte, char>(key));
        return (key.Length & 1) == 0 ? hash : (hash * 31) + key[^1];
    }
}
