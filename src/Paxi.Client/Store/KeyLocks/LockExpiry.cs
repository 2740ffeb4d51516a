using System.Text;

namespace Paxi.Actors.Store;

/// <summary>
/// Builds and recognizes the command with which a replica releases a single-key lock that its holder has not renewed in
/// time. The command is an ordinary <see cref="Conditional"/>, so it needs no feature level. It replaces the
/// <see cref="LockRecord"/> in the key <c>NAME/.lock/state</c>:
/// <code>
/// if the value is   paxi-lock/1 FENCE held     HOLDER WRITE TTL WRITTEN VERSION VALUE
/// then put          paxi-lock/1 FENCE released HOLDER 0     TTL WRITTEN VERSION expired
/// </code>
/// The word <c>expired</c> distinguishes the result from a release by the holder.
/// </summary>
internal static class LockExpiry
{
    /// <summary>An encoded expiry has <see cref="ExpiredValue"/> within this many bytes of its end.</summary>
    private const int TailBytes = 16;

    /// <summary>The value of the released record.</summary>
    private static readonly byte[] ExpiredValue = "expired"u8.ToArray();

    /// <summary>Releases exactly that record, so it has no effect after a renewal or a release.</summary>
    public static Conditional Of(ReadOnlySpan<byte> stateKey, LockRecord held)
    {
        var keys = new KeyLock(Encoding.UTF8.GetString(stateKey[..^LockWrites.StateSuffix.Length]));
        var release = keys.Replace(held, held.Released() with { Value = ExpiredValue });
        return release with { Else = [] };
    }

    /// <summary>
    /// Whether the command has the form that <see cref="Of"/> builds. Its two conditions are the lower and the upper
    /// bound of the expected record.
    /// </summary>
    public static bool IsOne(StoreCommand command) =>
        command is Conditional { When: [_, _], Then: [Put put], Else: [] }
        && put.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal)
        && LockRecord.Parse(put.Value) is { } record && HasWritten(record);

    /// <summary>Whether an expiry has written the record.</summary>
    public static bool HasWritten(LockRecord record) => !record.IsHeld && record.Value.Span.SequenceEqual(ExpiredValue);

    /// <summary>Whether a valid encoded command is an expiry. A check of its end avoids decoding others.</summary>
    public static bool IsOne(ReadOnlySpan<byte> body) =>
        MayBeExpiry(body) && StoreBodies.IsOnSingleKeys(body) && IsOne(StoreCommandReader.Read(body.ToArray()));

    private static bool MayBeExpiry(ReadOnlySpan<byte> body) =>
        StoreBodies.CodeOf(body) == StoreCode.MarkedConditional
        && body.Length > TailBytes && body[^TailBytes..].IndexOf(ExpiredValue) >= 0;
}
