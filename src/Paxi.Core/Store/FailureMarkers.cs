using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Reads the <see cref="FailureKind"/> from the words that mark it in a replica's result. These markers and those of
/// <see cref="StoreRefusals"/> are part of the wire format: clients match them, and sessions store results
/// that must be equal on replicas of different releases.
/// </summary>
internal static class FailureMarkers
{
    /// <summary>Starts a refusal by the quota.</summary>
    public const string StoreFull = "the store is full";

    /// <summary>Starts a refusal by the size limit of a custom state machine.</summary>
    public const string MachineFull = "the state machine has reached its MaxStateBytes";

    /// <summary>Starts the refusal of a scan that too few replicas have answered.</summary>
    public const string ScanWithoutQuorum = "the scan timed out: it needs a phase-1 quorum";

    /// <summary>Occurs in the refusal of a scan for which the replica has no capacity.</summary>
    public const string Overloaded = "overloaded";

    /// <summary>The kind of an invalid or refused result that is not a <see cref="StoreRefusal"/>.</summary>
    public static FailureKind KindOf(Command? command, CommandStatus status, string reason) => (status, command) switch
    {
        _ when StartsWith(reason, MachineFull) => FailureKind.StoreFull,
        (CommandStatus.Refused, _) when StartsWith(reason, StoreFull) => FailureKind.StoreFull,
        (CommandStatus.Refused, ScanKeys) => StartsWith(reason, ScanWithoutQuorum) ? FailureKind.NoQuorum
            : reason.Contains(Overloaded, StringComparison.Ordinal) ? FailureKind.Overloaded
            : FailureKind.Unavailable,
        (CommandStatus.Refused, _) => FailureKind.FailedPrecondition,
        _ => reason == SiblingsCodec.NoRoom ? FailureKind.Overloaded : FailureKind.Invalid,
    };

    public static FailureKind KindOf(StoreFault fault) => fault switch
    {
        StoreFault.NoOrder => FailureKind.Unsupported,
        StoreFault.NotBegun => FailureKind.Unavailable,
        StoreFault.DuplicateKey or StoreFault.TooLarge => FailureKind.Invalid,
        StoreFault.Full => FailureKind.StoreFull,
        StoreFault.Denied => FailureKind.PermissionDenied,
        _ => FailureKind.FailedPrecondition,
    };

    /// <summary>Whether the store has refused a command because its result would exceed a page.</summary>
    public static bool IsResultTooLarge(Reply reply) => Exceeds(reply, StoreRefusals.LargeResult);

    /// <summary>Whether the store has refused a command because it would delete or visit too many keys.</summary>
    public static bool HasTooManyKeys(Reply reply) =>
        Exceeds(reply, StoreRefusals.ManyDeleted) || Exceeds(reply, StoreRefusals.ManyVisited);

    private static bool Exceeds(Reply reply, string limit) =>
        reply is { Outcome: Outcome.Failed, Store: StoreRefusal { Fault: StoreFault.TooLarge }, Error: { } line }
        && StartsWith(line, limit);

    private static bool StartsWith(string text, string marker) => text.StartsWith(marker, StringComparison.Ordinal);
}
