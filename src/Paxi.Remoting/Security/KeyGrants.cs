using Paxi.Actors.Store;

namespace Paxi.Actors.Security;

/// <summary>An entry of <c>paxi.access.users.NAME.keys</c>.</summary>
/// <param name="Rights">Read, write or both.</param>
internal readonly record struct KeyGrant(KeyRange Range, Rights Rights);

/// <summary>The keys that a user may read and write, in addition to its permissions for all keys.</summary>
internal sealed class KeyGrants(IReadOnlyList<KeyGrant> grants)
{
    /// <summary>The permissions that can be limited to some keys.</summary>
    public const Rights Grantable = Rights.Read | Rights.Write;

    public static KeyGrants None { get; } = new([]);

    public RangeSet Readable { get; } = With(grants, Rights.Read);

    public RangeSet Writable { get; } = With(grants, Rights.Write);

    /// <summary>The permissions that apply to at least one key.</summary>
    public Rights OnAnyKey { get; } = grants.Aggregate(Rights.None, static (all, grant) => all | grant.Rights);

    /// <summary>Whether there are too many or too long ranges for a <see cref="LeaseScope"/>.</summary>
    public static bool ExceedLimits(IReadOnlyList<KeyGrant> grants) => grants.Count > LeaseScope.MaxRanges
        || grants.Sum(static grant => grant.Range.Start.Length + grant.Range.End.Length) > LeaseScope.MaxBoundBytes;

    /// <summary>The permissions that apply to every possible key of the range.</summary>
    public Rights On(KeyRange range) => OnAnyKey
        & ((Readable.Covers(range) ? Rights.Read : 0) | (Writable.Covers(range) ? Rights.Write : 0));

    private static RangeSet With(IReadOnlyList<KeyGrant> grants, Rights right) =>
        new([.. grants.Where(grant => grant.Rights.HasFlag(right)).Select(static grant => grant.Range)]);
}
