using Paxi.Actors.Store;
using Paxi.Remoting.Security;

namespace Paxi.Actors.Security;

/// <summary>The identity and permissions of a caller.</summary>
/// <param name="Name">A user of <c>paxi.access.users</c>, or <see cref="AnonymousName"/>; never a secret.</param>
/// <param name="Rights">
/// The caller's own permissions, and those that every caller has. Permissions for only some keys are not included.
/// </param>
internal sealed record Caller(string Name, Rights Rights)
{
    /// <summary>The name of a caller that presents neither a token nor a user's certificate.</summary>
    public const string AnonymousName = "anonymous";

    private const int MaxSubjectLength = 100;

    internal KeyGrants Keys { get; init; } = KeyGrants.None;

    /// <summary>Replaces the usual advice in the refusal of an anonymous caller.</summary>
    internal string? Advice { get; init; }

    internal bool HasKeyGrants => Keys.OnAnyKey != Rights.None;

    /// <summary><see cref="Rights"/>, and the permissions that the caller has for at least one key.</summary>
    internal Rights RightsOnAnyKey => Rights | Keys.OnAnyKey;

    /// <summary>Whether the caller has all of these permissions.</summary>
    public bool May(Rights rights) =>
        ((Rights.HasFlag(Rights.Read) ? Rights | Rights.Monitor : Rights) & rights) == rights;

    /// <summary>The error message that names which of these permissions the caller lacks.</summary>
    public string Refusal(Rights needed) => Refusal(needed, null);

    /// <summary>The same message. For an anonymous caller it also names the certificate that matched no user.</summary>
    /// <param name="needed">The required permissions.</param>
    /// <param name="subject">The subject of the valid certificate that the caller presented, or null.</param>
    public string Refusal(Rights needed, string? subject) =>
        $"{Name} lacks the permission {(needed & ~Rights).ToString().ToLowerInvariant()}"
        + ((needed & ~Rights & Keys.OnAnyKey) != Rights.None ? " for all keys" : "")
        + (Name != AnonymousName ? $" (paxi.access.users.{Name}.{SettingFor(needed & ~Rights)})"
            : Advice is not null ? $"; {Advice}"
            : subject is null ? "; present the token or certificate of a user who has it"
            : $"; the certificate {Refused.Line(string.Concat(subject.Take(MaxSubjectLength)))} matches no user "
                + "(paxi.access.users.*.certificate)");

    /// <summary>The same message. For a user who is limited to some keys, it names the requested keys.</summary>
    internal string Explain(Denial denial, string? subject) =>
        HasKeyGrants && denial.Range is { } range && range != KeyRange.All
            ? $"{Name} lacks the permission {denial.Missing.ToString().ToLowerInvariant()} for "
                + $"{(range.IsSingle ? "the key" : "the range")} {Refused.Line(KeyEncoding.Show(range.ToString()))} "
                + $"(paxi.access.users.{Name}.keys)"
            : Refusal(denial.Missing, subject);

    /// <summary>Whether this is the same user, with at least the permissions of the other.</summary>
    internal bool Includes(Caller other) => ReferenceEquals(this, other) || (Name == other.Name
        && (May(Rights.Replicate) || (May(other.Rights)
            && (May(Rights.Read) || other.Keys.Readable.Ranges.All(Keys.Readable.Covers))
            && (May(Rights.Write) || other.Keys.Writable.Ranges.All(Keys.Writable.Covers)))));

    /// <summary>Adding read or write to <c>may</c> would give a limited user all keys.</summary>
    private string SettingFor(Rights missing) =>
        HasKeyGrants && missing == (missing & (Rights.Read | Rights.Write) & ~Keys.OnAnyKey) ? "keys" : "may";
}
