namespace Paxi.Actors.StoreGates;

/// <summary>
/// What a client puts before a <see cref="Store.StoreCommand"/>, and only <c>StoreGate</c> takes off. Where a replica
/// of an earlier version lets it into the log as it is, all versions refuse it alike, down to what their sessions keep.
/// It also tells such a command from one of a user's state machine.
/// <code>
/// request := mark{12}, command
/// </code>
/// </summary>
internal static class StoreRequest
{
    /// <summary>No command of anybody's begins with these bytes, but by intent.</summary>
    public static ReadOnlySpan<byte> Mark => [First, 0x52, 0xB7, 0x0E, 0x84, 0xF1, 0x3D, 0x6A, 0xD0, 0x29, 0x95, 0x4C];

    /// <summary>What the key-value store says of one that no gate has seen.</summary>
    public static ReadOnlySpan<byte> Unknown => "201 is not a command of the key-value store"u8;

    /// <summary>What a gate says of one where there is no store.</summary>
    public static ReadOnlySpan<byte> NoStore =>
        "the replicas run a state machine of their own, and this is a command of the key-value store"u8;

    private const byte First = 201;

    public static bool IsOne(ReadOnlySpan<byte> body) =>
        body is [First, ..] && body.Length > Mark.Length && body.StartsWith(Mark);

    public static ReadOnlyMemory<byte> CommandOf(ReadOnlyMemory<byte> request) => request[Mark.Length..];
}
