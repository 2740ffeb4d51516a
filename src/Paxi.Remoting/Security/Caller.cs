namespace Paxi.Actors.Security;

/// <summary>The identity and permissions of a caller. <see cref="RefusalText"/> has the error messages.</summary>
/// <param name="Name">A user of <c>paxi.access.users</c>, or <see cref="AnonymousName"/>; never a secret.</param>
/// <param name="Permissions">
/// The caller's own permissions, and those that every caller has. Permissions for only some keys are not included.
/// </param>
internal sealed record Caller(string Name, Permissions Permissions)
{
    /// <summary>The name of a caller that presents neither a token nor a user's certificate.</summary>
    public const string AnonymousName = "anonymous";

    /// <summary>The permissions that the caller has for only some keys.</summary>
    internal KeyGrants Keys { get; init; } = KeyGrants.None;

    /// <summary>Replaces the usual advice in the refusal of an anonymous caller.</summary>
    internal string? Advice { get; init; }

    internal bool HasKeyGrants => Keys.OnAnyKey != Permissions.None;

    /// <summary><see cref="Permissions"/>, and the permissions that the caller has for at least one key.</summary>
    internal Permissions PermissionsOnAnyKey => Permissions.With(Keys.OnAnyKey);

    /// <summary>Whether the caller has all of these permissions.</summary>
    public bool May(Permissions needed)
    {
        // Whoever may read keys may also read the status.
        var held = Permissions.HasFlag(Permissions.Read) ? Permissions.With(Permissions.Monitor) : Permissions;
        return held.HasFlag(needed);
    }

    /// <summary>Whether this is the same user, with at least the permissions of the other.</summary>
    internal bool Includes(Caller other)
    {
        // While the rules are unchanged, that saves the comparison of the key ranges.
        if (ReferenceEquals(this, other))
        {
            return true;
        }

        if (Name != other.Name)
        {
            return false;
        }

        // A replica may do everything.
        if (May(Permissions.Replicate))
        {
            return true;
        }

        return May(other.Permissions) && MayReadKeysOf(other) && MayWriteKeysOf(other);
    }

    private bool MayReadKeysOf(Caller other) =>
        May(Permissions.Read) || other.Keys.Readable.Ranges.All(Keys.Readable.Covers);

    private bool MayWriteKeysOf(Caller other) =>
        May(Permissions.Write) || other.Keys.Writable.Ranges.All(Keys.Writable.Covers);
}
