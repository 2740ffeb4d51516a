namespace Paxi.Actors.Security;

/// <summary>Who asks, and what it may do.</summary>
/// <param name="Name">A user of <c>paxi.access.users</c>, or <see cref="AnonymousName"/>; never a secret.</param>
/// <param name="Rights">Its own and those that everybody has.</param>
public sealed record Caller(string Name, Rights Rights)
{
    /// <summary>Of a caller that shows neither a token nor the certificate of a user.</summary>
    public const string AnonymousName = "anonymous";

    private const int MaxSubjectLength = 100;

    /// <summary>Whether it has all of these rights.</summary>
    public bool May(Rights rights) => (Rights & rights) == rights;

    /// <summary>The line for a caller that lacks some of these rights; it names those.</summary>
    public string Refusal(Rights needed) => Refusal(needed, null);

    /// <summary>The same line; for an anonymous caller it names the certificate that is no user's.</summary>
    /// <param name="needed">The rights.</param>
    /// <param name="subject">Of the valid certificate that it has shown; null for none.</param>
    public string Refusal(Rights needed, string? subject) =>
        $"{Name} lacks the right {(needed & ~Rights).ToString().ToLowerInvariant()}"
        + (Name != AnonymousName ? $" (paxi.access.users.{Name}.may)"
            : subject is null ? "; show the token or certificate of a user who has it"
            : $"; the certificate {Refused.Line(string.Concat(subject.Take(MaxSubjectLength)))} is no user's"
                + " (paxi.access.users.*.certificate)");
}
