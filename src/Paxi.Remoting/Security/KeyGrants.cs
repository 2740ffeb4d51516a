using Paxi.Actors.Store;

namespace Paxi.Actors.Security;

/// <summary>An entry of <c>paxi.access.users.NAME.keys</c>.</summary>
/// <param name="Permissions">Read, write or both.</param>
internal readonly record struct KeyGrant(KeyRange Range, Permissions Permissions);

/// <summary>The keys that a user may read and write, in addition to its permissions for all keys.</summary>
internal sealed class KeyGrants(IReadOnlyList<KeyGrant> grants)
{
    /// <summary>The permissions that can be limited to some keys.</summary>
    public const Permissions Grantable = Permissions.Read | Permissions.Write;

    public static KeyGrants None { get; } = new([]);

    public RangeSet Readable { get; } = With(grants, Permissions.Read);

    public RangeSet Writable { get; } = With(grants, Permissions.Write);

    /// <summary>The permissions that apply to at least one key.</summary>
    public Permissions OnAnyKey { get; } =
        grants.Aggregate(Permissions.None, static (all, grant) => all | grant.Permissions);

    /// <summary>Whether there are too many or too long ranges for a <see cref="LeaseScope"/>.</summary>
    public static bool ExceedLimits(IReadOnlyList<KeyGrant> grants) => grants.Count > LeaseScope.MaxRanges
        || grants.Sum(static grant => grant.Range.Start.Length + grant.Range.End.Length) > LeaseScope.MaxBoundBytes;

    /// <summary>The permissions that apply to every possible key of the range.</summary>
    public Permissions On(KeyRange range) => OnAnyKey
        & ((Readable.Covers(range) ? Permissions.Read : 0) | (Writable.Covers(range) ? Permissions.Write : 0));

    private static RangeSet With(IReadOnlyList<KeyGrant> grants, Permissions needed) =>
        new([.. grants.Where(grant => grant.Permissions.HasFlag(needed)).Select(static grant => grant.Range)]);
}
