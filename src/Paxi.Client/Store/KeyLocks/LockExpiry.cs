using System.Text;

namespace Paxi.Actors.Store;

/// <summary>
/// The command with which a replica releases the lock of a dead holder. It is an ordinary <see cref="Conditional"/>,
/// so it needs no feature level.
/// </summary>
internal static class LockExpiry
{
    /// <summary>
    /// A replica lists this feature when it refuses a command that needs a total order. Clients of da70e9b6 look for
    /// these words, so they must not change.
    /// </summary>
    public const string Offer = FailureMarkers.ExpiringLocks;

    /// <summary>The mark of an encoded expiry lies within this many bytes of the command's end.</summary>
    private const int TailBytes = 16;

    /// <summary>The value of the released record.</summary>
    private static readonly byte[] Mark = "expired"u8.ToArray();

    /// <summary>Releases exactly that record, so it has no effect after a renewal or a release.</summary>
    public static Conditional Of(ReadOnlySpan<byte> stateKey, LockRecord held)
    {
        var keys = new KeyLock(Encoding.UTF8.GetString(stateKey[..^LockWrites.StateSuffix.Length]));
        var release = keys.Replace(held, held.Released() with { Value = Mark });
        return release with { Else = [] };
    }

    public static bool IsOne(StoreCommand command) =>
        command is Conditional { When: [_, _], Then: [Put put], Else: [] }
        && put.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal)
        && LockRecord.Parse(put.Value) is { } record && HasWritten(record);

    public static bool HasWritten(LockRecord record) => !record.IsHeld && record.Value.Span.SequenceEqual(Mark);

    /// <summary>Whether a valid encoded command is an expiry. It is decoded only if it has the mark.</summary>
    public static bool IsOne(ReadOnlySpan<byte> body) =>
        HasMark(body) && StoreBodies.IsOnSingleKeys(body) && IsOne(StoreCommandReader.Read(body.ToArray()));

    private static bool HasMark(ReadOnlySpan<byte> body) =>
        StoreBodies.CodeOf(body) == StoreCode.MarkedConditional
        && body.Length > TailBytes && body[^TailBytes..].IndexOf(Mark) >= 0;
}
