using System.Buffers.Binary;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// Inspects, marks and wraps encoded <see cref="StoreCommand"/>s (bodies). A body starts with its
/// <see cref="StoreCode"/>. A gateway marks a command by changing that code, to say that every voter supports it. A
/// wrapper is a prefix of the body:
/// <code>
/// large := (Large | Extended), signature{7}, command                 raises the EntryLimits
/// keyed := Keyed, signature{7}, [RevisionFloor, floor i64], [CreationFloors], [VersionLimit], [StrictLeases], command
/// </code>
/// A floor is a lower bound for new revisions or fencing tokens, which keeps earlier ones from being reused.
/// </summary>
internal static class StoreBodies
{
    /// <summary>The setting whose value a gateway passes to <see cref="Keyed"/>.</summary>
    public const string RevisionFloorSetting = "store.revision-floor";

    /// <summary>The byte after the code of a conditional that changes nothing.</summary>
    public const byte OnlyReadsFlag = 1;

    /// <summary>That byte after <see cref="ReportingRevisions"/>.</summary>
    public const byte ReportsRevisionsFlag = 2;

    private const int FloorBytes = 1 + sizeof(long);

    /// <summary>
    /// Follows each code above <see cref="StoreCode.Tick"/>. A stored log may have any bytes with such a code,
    /// which were refused when they were first executed. Without the signature, a replay refuses them too.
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
    /// plain command, so that a replay rejects it with the text that sessions have stored.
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
        var code when StoreCommandTable.Of(code).Sender != StoreSender.Nobody && body[1..].StartsWith(Signature) =>
            code,
        _ => StoreCode.None,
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

    /// <summary>Whether it is an <see cref="Add"/>, or a valid transaction that has one. Never throws.</summary>
    public static bool Adds(ReadOnlySpan<byte> body) => InnerCodeOf(body) == StoreCode.Add
        || (body.IndexOf(Signature) > 0 && Adds(TryConditional(body)));

    /// <summary>Whether it is an <see cref="Add"/>, or a transaction that has one in any branch.</summary>
    public static bool Adds(Command? command) => Adds(command, 1);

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
    /// Returns a marked copy of a <see cref="Conditional"/> that writes, which makes the store add the revision of each
    /// write to its result. Any other command is returned as it is. Sessions store the result, so every voter must
    /// support this.
    /// </summary>
    public static ReadOnlySpan<byte> ReportingRevisions(ReadOnlySpan<byte> body)
    {
        if (body is not [(byte)StoreCode.Conditional, 0, ..])
        {
            return body;
        }

        var marked = Mark(body);
        marked[1] = ReportsRevisionsFlag;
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
                    or StoreCode.Add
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
    /// <param name="hasStrictLeases">Whether to add <see cref="StoreCode.StrictLeases"/>.</param>
    public static byte[] Keyed(
        ReadOnlySpan<byte> body, long floor = 0, CreationFloors creation = default, VersionLimit limit = default,
        bool hasStrictLeases = false)
    {
        Span<byte> floorField = stackalloc byte[FloorBytes];
        floorField[0] = (byte)StoreCode.RevisionFloor;
        BinaryPrimitives.WriteInt64LittleEndian(floorField[1..], floor);
        Span<byte> otherFields = stackalloc byte[creation.Bytes + limit.Bytes + (hasStrictLeases ? 1 : 0)];
        creation.Write(otherFields[..creation.Bytes]);
        limit.Write(otherFields.Slice(creation.Bytes, limit.Bytes));
        if (hasStrictLeases)
        {
            otherFields[^1] = (byte)StoreCode.StrictLeases;
        }

        byte[] wrapped =
        [
            (byte)StoreCode.Keyed, .. Signature, .. floorField[..(floor > 0 ? FloorBytes : 0)], .. otherFields, .. body
        ];
        if (CodeOf(body) == StoreCode.Conditional)
        {
            wrapped[^body.Length] = (byte)StoreCode.MarkedConditional;
        }

        return wrapped;
    }

    /// <summary>The command inside <see cref="Keyed"/>, or the body itself if it has no such wrapper.</summary>
    public static ReadOnlySpan<byte> Unwrapped(ReadOnlySpan<byte> body)
    {
        if (!IsKeyed(body))
        {
            return body;
        }

        var rest = AfterLimit(body);
        return rest is [(byte)StoreCode.StrictLeases, ..] ? rest[1..] : rest;
    }

    /// <summary>Whether <see cref="Keyed"/> has added <see cref="StoreCode.StrictLeases"/>.</summary>
    public static bool HasStrictLeases(ReadOnlySpan<byte> body) =>
        IsKeyed(body) && AfterLimit(body) is [(byte)StoreCode.StrictLeases, ..];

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
    /// <remarks>The byte after the code of a conditional is 1 if its sender has declared it read-only.</remarks>
    public static bool IsReadOnly(ReadOnlySpan<byte> body) => IsReadOnly(body, trustsFlag: false);

    /// <summary>Whether its first bytes say that it changes nothing. This is only good for statistics.</summary>
    public static bool ClaimsReadOnly(ReadOnlySpan<byte> body) => IsReadOnly(body, trustsFlag: true);

    /// <summary>Whether it changes nothing, whatever the store holds.</summary>
    public static bool IsReadOnly(StoreCommand command) => command is Conditional conditional
        ? OnlyReads(conditional, 1)
        : StoreCommandTable.Of(command).Access == StoreAccess.Reads;

    private static bool IsReadOnly(ReadOnlySpan<byte> body, bool trustsFlag) => CodeOf(body) switch
    {
        StoreCode.Conditional or StoreCode.MarkedConditional =>
            body is [_, 1, ..] && (trustsFlag || TryConditional(body) is not null),
        StoreCode.Large or StoreCode.Extended when CodeInLarge(body) == StoreCode.Conditional =>
            body[LargeBytes..] is [_, 1, ..] && (trustsFlag || TryConditional(body) is not null),
        StoreCode.Large or StoreCode.Extended => KeyValueReader.OnlyReads(body),
        var code => StoreCommandTable.Of(code).Access == StoreAccess.Reads,
    };

    private static bool Adds(Command? command, int depth) => command is Add
        || (command is Conditional conditional && depth <= StoreLimits.Depth
            && (AnyAdds(conditional.Then, depth + 1) || AnyAdds(conditional.Else, depth + 1)));

    private static bool AnyAdds(IReadOnlyList<StoreOperation> branch, int depth) =>
        branch.Any(part => Adds(part, depth));

    private static bool IsKeyed(ReadOnlySpan<byte> body) =>
        body is [(byte)StoreCode.Keyed, ..] && body[1..].StartsWith(Signature);

    private static ReadOnlySpan<byte> AfterFloors(ReadOnlySpan<byte> keyed)
    {
        var rest = keyed[KeyedBytes(RevisionFloorOf(keyed))..];
        return rest[CreationFloors.Read(rest).Bytes..];
    }

    private static ReadOnlySpan<byte> AfterLimit(ReadOnlySpan<byte> keyed)
    {
        var rest = AfterFloors(keyed);
        return rest[VersionLimit.Read(rest).Bytes..];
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
