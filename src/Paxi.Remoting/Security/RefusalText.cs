using Paxi.Actors.Store;

namespace Paxi.Actors.Security;

/// <summary>The error messages that name the permission which a <see cref="Caller"/> lacks, and the remedy.</summary>
internal static class RefusalText
{
    private const int MaxSubjectLength = 100;

    /// <summary>The message for a request that needs these permissions.</summary>
    /// <param name="subject">The subject of the valid certificate that the caller presented, or null.</param>
    public static string Refusal(this Caller caller, Permissions needed, string? subject)
    {
        var missing = needed.Without(caller.Permissions);
        var problem = Lacks(caller, missing);
        if (missing.HasAnyOf(caller.Keys.OnAnyKey))
        {
            problem += " for all keys";
        }

        return caller.Name == Caller.AnonymousName
            ? $"{problem}; {AdviceForAnonymous(caller, subject)}"
            : $"{problem} ({SettingThatGrants(caller, missing)})";
    }

    /// <summary>The message for a denied command. For a user who is limited to some keys, it names the keys.</summary>
    /// <inheritdoc cref="Refusal" path="/param"/>
    public static string Explain(this Caller caller, Denial denial, string? subject)
    {
        if (!caller.HasKeyGrants || denial.Range is not { } range || range == KeyRange.All)
        {
            return caller.Refusal(denial.Missing, subject);
        }

        var kind = range.IsSingle ? "key" : "range";
        var keys = Refused.Line(KeyEncoding.Show(range.ToString()));
        return $"{Lacks(caller, denial.Missing)} for the {kind} {keys} ({SettingOf(caller, "keys")})";
    }

    private static string Lacks(Caller caller, Permissions missing) =>
        $"{caller.Name} lacks the permission {missing.ToString().ToLowerInvariant()}";

    private static string AdviceForAnonymous(Caller caller, string? subject)
    {
        if (caller.Advice is { } advice)
        {
            return advice;
        }

        if (subject is null)
        {
            return "present the token or certificate of a user who has it";
        }

        var shown = Refused.Line(string.Concat(subject.Take(MaxSubjectLength)));
        return $"the certificate {shown} matches no user (paxi.access.users.*.certificate)";
    }

    private static string SettingThatGrants(Caller caller, Permissions missing)
    {
        // Adding read or write to `may` would give all keys to a user who is limited to some. That is the remedy only
        // if the user already has the permission for its own keys.
        var grantableForKeys = KeyGrants.Grantable.Without(caller.Keys.OnAnyKey);
        var needsKeyGrant = caller.HasKeyGrants && grantableForKeys.HasFlag(missing);
        return SettingOf(caller, needsKeyGrant ? "keys" : "may");
    }

    private static string SettingOf(Caller caller, string name) => $"paxi.access.users.{caller.Name}.{name}";
}
