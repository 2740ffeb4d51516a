using System.Buffers.Binary;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Core.Commands;

/// <summary>
/// The first byte of an encoded <see cref="StoreCommand"/>. Lower values are a <see cref="KeyValueOperation"/>.
/// </summary>
internal enum StoreCode : byte
{
    /// <summary>The bytes are a plain command (get, set and so on), or invalid.</summary>
    None = 0,
    Begin = 7,
    MarkedBegin = 8,
    Conditional = 9,
    MarkedConditional = 10,
    Put = 11,
    DeleteRange = 12,
    Scan = 13,
    Compact = 14,
    ReadChanges = 15,
    GrantLease = 16,
    RenewLeases = 17,
    RevokeLease = 18,
    GetLease = 19,
    ListLeases = 20,
    Status = 21,
    Tick = 22,

    // From here on, StoreBodies.Signature follows the code.
    GetRetention = 23,
    SetRetention = 24,
    TrimVersions = 25,
    BumpRevision = 26,

    /// <summary>A gateway's wrapper around another command; see <see cref="StoreBodies.Keyed"/>.</summary>
    Keyed = 27,
    ExpireKey = 28,

    /// <summary>Not a command. It introduces the revision floor in a <see cref="Keyed"/> wrapper.</summary>
    RevisionFloor = 29,
    RestoreEntries = 30,

    /// <summary>
    /// A client's wrapper around a plain command, a put or a conditional, to which <see cref="EntryLimits.Large"/>
    /// applies. Without it, the same bytes are rejected, as they are by earlier releases.
    /// </summary>
    Large = 31,

    /// <summary>Not a command. It introduces the floors for new keys in a <see cref="Keyed"/> wrapper.</summary>
    CreationFloors = 32,

    /// <summary>
    /// Like <see cref="Large"/>, for <see cref="EntryLimits.Extended"/>. It may also contain a delete or a restore.
    /// </summary>
    Extended = 33,

    /// <summary>Not a command. It introduces the limit on versions in a <see cref="Keyed"/> wrapper.</summary>
    VersionLimit = 34,

    /// <summary>A gateway answers it, so it is in no log.</summary>
    ScanKeys = 40,
}

/// <summary>
/// Inspects and marks encoded <see cref="StoreCommand"/>s for a gateway. The mark says that every voter supports the
/// command.
/// </summary>
internal static class StoreBodies
{
    /// <summary>The setting whose value a gateway passes to <see cref="Keyed"/>.</summary>
    public const string RevisionFloorSetting = "store.revision-floor";

    private const int FloorBytes = 1 + sizeof(long);

    /// <summary>
    /// Follows each code above <see cref="StoreCode.Tick"/>. Releases 0.1.0 and 0.2.0 let any bytes with such a code
    /// into the log and refuse them there, and every later version must do the same when it executes that log.
    /// </summary>
    public static ReadOnlySpan<byte> Signature => [0xE3, 0x1B, 0x76, 0xA9, 0x40, 0xCD, 0x58];

    /// <summary>How many bytes <see cref="Keyed"/> adds.</summary>
    public static int KeyedBytes(long floor = 0) => 1 + Signature.Length + (floor > 0 ? FloorBytes : 0);

    /// <summary>The length of a wrapper that raises the limits.</summary>
    public static int LargeBytes => 1 + Signature.Length;

    /// <summary>Whether it starts with a wrapper that raises the limits.</summary>
    public static bool IsLarge(ReadOnlySpan<byte> body) =>
        body is [(byte)StoreCode.Large or (byte)StoreCode.Extended, ..] && body[1..].StartsWith(Signature);

    /// <summary>
    /// The code of the command inside such a wrapper. A nested <see cref="StoreCode.Extended"/> counts as a malformed
    /// plain command, so that it is rejected with the same text as in release 0.3.0.
    /// </summary>
    public static StoreCode CodeInLarge(ReadOnlySpan<byte> body) =>
        CodeOf(body[LargeBytes..]) is not StoreCode.Extended and var code ? code : StoreCode.None;

    /// <summary>The code of the command itself, whether or not a wrapper raises its limits.</summary>
    public static StoreCode InnerCodeOf(ReadOnlySpan<byte> body) => IsLarge(body) ? CodeInLarge(body) : CodeOf(body);

    /// <summary>Finds the code from the first bytes, without validating the rest.</summary>
    public static StoreCode CodeOf(ReadOnlySpan<byte> body) => (StoreCode)(body.IsEmpty ? 0 : body[0]) switch
    {
        < StoreCode.Begin => StoreCode.None,
        <= StoreCode.Tick and var code => code,
        StoreCode.RevisionFloor => StoreCode.None,
        (<= StoreCode.Large or StoreCode.Extended) and var code when body[1..].StartsWith(Signature) => code,
        StoreCode.ScanKeys when body[1..].StartsWith(Signature) => StoreCode.ScanKeys,
        _ => StoreCode.None,
    };

    /// <summary>The level on which the voters must have agreed before such a command enters the log.</summary>
    public static FeatureLevel LevelOf(StoreCode code) => code switch
    {
        StoreCode.None => FeatureLevel.Plain,
        <= StoreCode.Tick => FeatureLevel.Revisions,
        <= StoreCode.BumpRevision => FeatureLevel.Retention,
        StoreCode.Large => FeatureLevel.LargeEntries,
        StoreCode.Extended => FeatureLevel.Extended,
        _ => FeatureLevel.PerKey,
    };

    /// <summary>Whether it is a valid command with a <see cref="LeaseScope"/>. Never throws.</summary>
    public static bool HasScope(ReadOnlySpan<byte> body)
    {
        try
        {
            return LeaseScope.MayEnd(body) && StoreCommandReader.Read(body.ToArray()).LeaseScope is not null;
        }
        catch (InvalidCommandException)
        {
            return false;
        }
    }

    /// <summary>Whether a client may send it. The others are made or marked by a gateway.</summary>
    public static bool IsOfClients(StoreCode code) => code is not (
        StoreCode.None or StoreCode.MarkedBegin or StoreCode.MarkedConditional or StoreCode.Tick
            or StoreCode.TrimVersions or StoreCode.Keyed or StoreCode.ExpireKey);

    /// <summary>Whether it affects all clients, so that it needs an operator's permission.</summary>
    public static bool IsAdministrative(StoreCode code) =>
        code is StoreCode.SetRetention or StoreCode.BumpRevision or StoreCode.RestoreEntries;

    /// <summary>Whether it is a <see cref="SetRetention"/> whose first field, the history's size, is set.</summary>
    public static bool SetsHistory(ReadOnlySpan<byte> body) =>
        CodeOf(body) == StoreCode.SetRetention && body[(1 + Signature.Length)..] is [not 0, ..];

    /// <summary>The marked body of <see cref="BeginRevisions"/>.</summary>
    public static byte[] MarkedBegin(long historyBytes, long leaseSeed = 0)
    {
        var writer = new WireWriter(16);
        StoreCommandWriter.Write(new BeginRevisions { HistoryBytes = historyBytes, LeaseSeed = leaseSeed }, writer);
        return Mark(writer.WrittenSpan);
    }

    /// <summary>
    /// Returns a marked copy of an encoded <see cref="BeginRevisions"/> or <see cref="Conditional"/>. The length does
    /// not change.
    /// </summary>
    public static byte[] Mark(ReadOnlySpan<byte> body)
    {
        var marked = body.ToArray();
        marked[0] = (byte)(CodeOf(body) switch
        {
            StoreCode.Begin or StoreCode.MarkedBegin => StoreCode.MarkedBegin,
            StoreCode.Conditional or StoreCode.MarkedConditional => StoreCode.MarkedConditional,
            _ => throw new ArgumentException(
                "only the beginning of revisions and a conditional take a mark", nameof(body)),
        });
        return marked;
    }

    /// <summary>
    /// Whether it is a <see cref="Conditional"/>, marked or not, that a store without revisions can execute.
    /// </summary>
    public static bool IsOnSingleKeys(ReadOnlySpan<byte> body) =>
        TryConditional(body) is { } conditional && SingleKeys.Of(conditional) is not null;

    /// <summary>Whether it is a client's command that a store with a revision for each key can execute.</summary>
    public static bool IsForKeyRevisions(ReadOnlySpan<byte> body)
    {
        try
        {
            return CodeOf(body) is StoreCode.Put or StoreCode.DeleteRange or StoreCode.Scan or StoreCode.Conditional
                && SingleKeys.WithRevisions(StoreCommandReader.Read(body.ToArray())) is not null;
        }
        catch (InvalidCommandException)
        {
            return false;
        }
    }

    /// <summary>
    /// Wraps a plain command, or one on single keys, to say that every voter supports
    /// <see cref="FeatureLevel.PerKey"/>. The first such write of a key starts its revisions, so all replicas start
    /// them at the same place in that key's log.
    /// </summary>
    /// <param name="floor">The revisions that the command makes are above this; 0 for no floor.</param>
    /// <param name="creation">The floors for keys of which the store has no record.</param>
    public static byte[] Keyed(
        ReadOnlySpan<byte> body, long floor = 0, CreationFloors creation = default, VersionLimit limit = default)
    {
        Span<byte> option = stackalloc byte[FloorBytes];
        option[0] = (byte)StoreCode.RevisionFloor;
        BinaryPrimitives.WriteInt64LittleEndian(option[1..], floor);
        Span<byte> stamps = stackalloc byte[creation.Bytes + limit.Bytes];
        creation.Write(stamps[..creation.Bytes]);
        limit.Write(stamps[creation.Bytes..]);
        byte[] wrapped =
            [(byte)StoreCode.Keyed, .. Signature, .. option[..(floor > 0 ? FloorBytes : 0)], .. stamps, .. body];
        if (CodeOf(body) == StoreCode.Conditional)
        {
            wrapped[^body.Length] = (byte)StoreCode.MarkedConditional;
        }

        return wrapped;
    }

    /// <summary>The command inside <see cref="Keyed"/>, or the body itself if it has no such wrapper.</summary>
    public static ReadOnlySpan<byte> Unwrapped(ReadOnlySpan<byte> body) =>
        IsKeyed(body) && AfterFloors(body) is var rest ? rest[VersionLimit.Read(rest).Bytes..] : body;

    /// <summary>The limit that <see cref="Keyed"/> was given; without a count for any other body.</summary>
    public static VersionLimit VersionLimitOf(ReadOnlySpan<byte> body) =>
        IsKeyed(body) ? VersionLimit.Read(AfterFloors(body)) : default;

    /// <summary>The floors for new keys that <see cref="Keyed"/> was given; both 0 for any other body.</summary>
    public static CreationFloors CreationFloorsOf(ReadOnlySpan<byte> body) =>
        IsKeyed(body) ? CreationFloors.Read(body[KeyedBytes(RevisionFloorOf(body))..]) : default;

    /// <summary>The floor that <see cref="Keyed"/> was given; 0 for any other body.</summary>
    public static long RevisionFloorOf(ReadOnlySpan<byte> body) =>
        IsKeyed(body) && body[KeyedBytes()..] is [(byte)StoreCode.RevisionFloor, .. var rest]
        && BinaryPrimitives.TryReadInt64LittleEndian(rest, out var floor)
        && floor is > 0 and <= StoreLimits.MaxBumpedRevision
            ? floor
            : 0;

    /// <summary>Whether the encoded command changes nothing. Never throws.</summary>
    public static bool IsReadOnly(ReadOnlySpan<byte> body) => CodeOf(body) switch
    {
        StoreCode.Scan or StoreCode.ReadChanges or StoreCode.GetLease or StoreCode.ListLeases or StoreCode.Status =>
            true,
        StoreCode.GetRetention or StoreCode.ScanKeys => true,
        StoreCode.Conditional or StoreCode.MarkedConditional => body is [_, 1, ..] && TryConditional(body) is not null,
        StoreCode.Large or StoreCode.Extended when CodeInLarge(body) == StoreCode.Conditional =>
            body[LargeBytes..] is [_, 1, ..] && TryConditional(body) is not null,
        StoreCode.Large or StoreCode.Extended => KeyValueReader.OnlyReads(body),
        _ => false,
    };

    /// <summary>Whether it changes nothing, whatever the store holds.</summary>
    public static bool IsReadOnly(StoreCommand command) => command switch
    {
        Scan or ReadChanges or GetLease or ListLeases or GetStoreStatus or GetRetention or ScanKeys => true,
        Conditional conditional => OnlyReads(conditional, 1),
        _ => false,
    };

    private static bool IsKeyed(ReadOnlySpan<byte> body) =>
        body is [(byte)StoreCode.Keyed, ..] && body[1..].StartsWith(Signature);

    private static ReadOnlySpan<byte> AfterFloors(ReadOnlySpan<byte> keyed)
    {
        var rest = keyed[KeyedBytes(RevisionFloorOf(keyed))..];
        return rest[CreationFloors.Read(rest).Bytes..];
    }

    private static bool OnlyReads(Conditional conditional, int depth) => depth <= StoreLimits.Depth
        && conditional.Then.Concat(conditional.Else).All(part =>
            part is Scan || (part is Conditional inner && OnlyReads(inner, depth + 1)));

    private static Conditional? TryConditional(ReadOnlySpan<byte> body)
    {
        try
        {
            return InnerCodeOf(body) is StoreCode.Conditional or StoreCode.MarkedConditional
                ? StoreCommandReader.Read(body.ToArray()) as Conditional
                : null;
        }
        catch (InvalidCommandException)
        {
            return null;
        }
    }
}
