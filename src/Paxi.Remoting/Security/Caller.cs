namespace Paxi.Actors.Security;

/// <summary>The identity and permissions of a caller. <see cref="RefusalText"/> has the error messages.</summary>
/// <param name="Name">A user of <c>paxi.access.users</c>, or <see cref="AnonymousName"/>; never a secret.</param>
/// <param name="Rights">
/// The caller's own permissions, and those that every caller has. Permissions for only some keys are not included.
/// </param>
internal sealed record Caller(string Name, Rights Rights)
{
    /// <summary>The name of a caller that presents neither a token nor a user's certificate.</summary>
    public const string AnonymousName = "anonymous";

    /// <summary>The permissions that the caller has for only some keys.</summary>
    internal KeyGrants Keys { get; init; } = KeyGrants.None;

    /// <summary>Replaces the usual advice in the refusal of an anonymous caller.</summary>
    internal string? Advice { get; init; }

    internal bool HasKeyGrants => Keys.OnAnyKey != Rights.None;

    /// <summary><see cref="Rights"/>, and the permissions that the caller has for at least one key.</summary>
    internal Rights RightsOnAnyKey => Rights.With(Keys.OnAnyKey);

    /// <summary>Whether the caller has all of these permissions.</summary>
    public bool May(Rights needed)
    {
        // Whoever may read keys may also read the status.
        var held = Rights.HasFlag(Rights.Read) ? Rights.With(Rights.Monitor) : Rights;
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
        if (May(Rights.Replicate))
        {
            return true;
        }

        return May(other.Rights) && MayReadKeysOf(other) && MayWriteKeysOf(other);
    }

    private bool MayReadKeysOf(Caller other) =>
        May(Rights.Read) || other.Keys.Readable.Ranges.All(Keys.Readable.Covers);

    private bool MayWriteKeysOf(Caller other) =>
        May(Rights.Write) || other.Keys.Writable.Ranges.All(Keys.Writable.Covers);
}
