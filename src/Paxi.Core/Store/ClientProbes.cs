using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// The reads with which the .NET client finds out whether a cluster works and what it offers. Every user who may read
/// some key may send them. If it may not read the key of a probe, the replica reads an absent key instead.
/// </summary>
internal static class ClientProbes
{
    private const string RevisionsKey = "revisions";

    public static Get Health { get; } = new("paxi/health");

    private static byte[] HealthBody { get; } = Encode(Health);

    public static Scan Revisions { get; } = new(KeyRange.Of(RevisionsKey)) { CountOnly = true };

    public static ListLeases Leases { get; } = new(long.MaxValue);

    /// <summary>Whether the bytes are those of <see cref="Health"/>, which every replica answers.</summary>
    public static bool IsHealth(ReadOnlySpan<byte> body) => body.SequenceEqual(HealthBody);

    /// <param name="command">A decoded command, which has no read mode and no timeout.</param>
    public static bool Contains(Command command) => command == Leases || KeyOf(command) is not null;

    /// <summary>The key that a probe reads; null for any other command.</summary>
    /// <inheritdoc cref="Contains" path="/param"/>
    public static string? KeyOf(Command command) => command switch
    {
        Get when command == Health => Health.Key,
        Scan when command == Revisions => RevisionsKey,
        Conditional { When: [], Then: [var only], Else: [] } when only == Revisions => RevisionsKey,
        _ => null,
    };

    private static byte[] Encode(Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return writer.ToArray();
    }
}
