using System.Security.Cryptography;

namespace Paxi.Actors.Clients;

/// <summary>
/// The source of a client's session and lease IDs. A node's client serves all users, and one of them must not be able
/// to compute these IDs from those that it sees. Only the overridden methods are unpredictable. Thread-safe.
/// </summary>
internal sealed class SecureRandom : Random
{
    public static SecureRandom Instance { get; } = new();

    public override long NextInt64() => NextInt64(long.MaxValue);

    public override long NextInt64(long maxValue)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        RandomNumberGenerator.Fill(bytes);
        return (long)Math.BigMul(BitConverter.ToUInt64(bytes), checked((ulong)maxValue), out _);
    }
}
