using System.Buffers.Binary;
using Akka.Actor;

namespace Paxi.Actors.Journal;

/// <summary>
/// Asks the journal to make writes durable. The journal answers the sender with <see cref="Persisted"/>, in request
/// order. If the disk fails, there is no answer, and the replica stops its roles.
/// </summary>
/// <param name="Writes">The writes, which are applied atomically and in order.</param>
/// <param name="Token">Any object. It is returned in <see cref="Persisted"/>.</param>
public sealed record Persist(IReadOnlyList<JournalWrite> Writes, object Token) : INoSerializationVerificationNeeded;

/// <summary>The writes of <see cref="Persist"/> are durable.</summary>
public sealed record Persisted(object Token) : INoSerializationVerificationNeeded;

/// <summary>The journal tells the replica that it cannot write any more.</summary>
internal sealed record JournalFailed(JournalException Fault) : INoSerializationVerificationNeeded;

/// <summary>The journal has stopped before a commit that would not fit. The store is intact and stays usable.</summary>
internal sealed record JournalFull(string Reason) : INoSerializationVerificationNeeded;

/// <summary>Encodes numbers as keys that sort in numeric order.</summary>
public static class JournalKey
{
    /// <summary>Encodes the number as eight big-endian bytes.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is negative.</exception>
    public static byte[] Of(long number)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(number);
        var key = new byte[8];
        BinaryPrimitives.WriteInt64BigEndian(key, number);
        return key;
    }

    /// <summary>The inverse of <see cref="Of"/>.</summary>
    public static long ToInt64(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadInt64BigEndian(key);
}
