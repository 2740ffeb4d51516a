using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Security;

// The name of a user has up to 64 letters, digits and the characters .@-_

/// <summary>
/// Reads and validates <c>paxi.access</c>. Error messages quote no value except file names, because any value may be a
/// token.
/// </summary>
/// <param name="readSection">Reads the section from its file again; null if that is not possible.</param>
internal sealed partial class AccessSection(Config section, string source, Func<Config>? readSection = null)
{
    public const int MaxUsers = 1024;

    private const string Root = "paxi.access";

    private static readonly string[] RuleKeys = ["anonymous", "open-member-list", "users"];
    private static readonly string[] Keys =
        ["anonymous", "open-member-list", "token", "token-file", "users", "rules-file", ClearText.Key];
    private static readonly string[] UserKeys =
        ["token", "token-sha256", "token-file", "password-file", "certificate", "may", "keys"];

    private static readonly Dictionary<string, Permissions> Words = new(StringComparer.Ordinal)
    {
        ["read"] = Permissions.Read,
        ["write"] = Permissions.Write,
        ["members"] = Permissions.Members,
        ["faults"] = Permissions.Faults,
        ["replicate"] = Permissions.All,
        ["compact"] = Permissions.Compact,
        ["monitor"] = Permissions.Monitor,
    };

    private static readonly string TokenForm =
        $"a token must have 1 to {AccessRules.MaxTokenLength} visible ASCII characters";

    /// <summary>The secrets that were read from pipes at the start, by path. Every reload uses them again.</summary>
    private Dictionary<string, SecretFile> Pipes { get; init; } = new(StringComparer.Ordinal);

    private bool IsReload { get; init; }

    /// <summary>Whether a user can have this name.</summary>
    public static bool IsName(string name) => NameForm().IsMatch(name) && name != Caller.AnonymousName;

    /// <summary>The first token in a regular file; null if the file is missing or invalid.</summary>
    public static string? FindToken(string path)
    {
        try
        {
            return Token(path, SecretFile.Read(path, path, "", allowsPipe: false).Lines[0].Trim(), "");
        }
        catch (ConfigurationException)
        {
            return null;
        }
    }

    /// <param name="tokenFile">The token file from the command line. It overrides the variable.</param>
    /// <param name="variable">The value of <see cref="AccessRules.TokenVariable"/>.</param>
    /// <exception cref="ConfigurationException">The section is invalid.</exception>
    public AccessRules Read(string? tokenFile, string? variable)
    {
        var access = Entries(Root, section.HasPath("access") ? section.GetValue("access") : null, Keys);
        var rulesFile = Text(Root, access, "rules-file");
        if (rulesFile is not null)
        {
            AddRulesFrom(rulesFile, access);
        }

        var anonymous = PermissionsOf(Root, access, "anonymous");
        var named = Entries($"{Root}.users", access.GetValueOrDefault("users"), null);
        if (named.Count == 0 && anonymous != Permissions.None
            && (anonymous | Permissions.Monitor) != OpenAccess.OfOtherMachines)
        {
            // Replicas would be anonymous callers too, so no other list could be enforced.
            throw Error(
                $"{Root}.anonymous must be [read, write] without users; "
                + $"for other permissions, define a user for the replicas in {Root}.users");
        }

        if (named.Count > MaxUsers)
        {
            throw Error($"{Root}.users has {named.Count} users; the limit is {MaxUsers}");
        }

        ImmutableArray<AccessUser> users = [.. named.Select(user => User(user.Key, user.Value, anonymous))];
        RequireDistinct(users, "token", static user => user.Digests.Select(Convert.ToHexString));
        RequireDistinct(users, "certificate", static user => user.Certificates);
        var own = OwnToken(access, tokenFile, variable);
        return new AccessRules(users, anonymous, own.Token)
        {
            StatesAnonymous = anonymous != Permissions.None,
            OwnTokenFile = own.File is { } file && !Pipes.ContainsKey(file) ? Path.GetFullPath(file) : null,
            ReadAgain = () => new AccessSection(readSection?.Invoke() ?? section, source, readSection)
            {
                Pipes = Pipes,
                IsReload = true,
            }.Read(tokenFile, variable),
            ReadOnce = readSection is null && rulesFile is null ? [Root, .. Pipes.Keys] : [.. Pipes.Keys],
            OpensMemberList = IsOn(access, "open-member-list"),
            AllowsClearText = IsOn(access, ClearText.Key),
        };
    }

    private bool IsOn(Dictionary<string, HoconValue> access, string key) => Text(Root, access, key)?.Trim() switch
    {
        "on" or "true" or "yes" => true,
        "off" or "false" or "no" or null => false,
        _ => throw Error($"{Root}.{key}: it must be on or off"),
    };

    private void AddRulesFrom(string path, Dictionary<string, HoconValue> access)
    {
        // Otherwise a user who is removed from the file could remain valid.
        if (HasUsers() || PermissionsOf(Root, access, "anonymous") != Permissions.None)
        {
            throw Error($"{Root}.rules-file is set, so move users and anonymous into that file");
        }

        var what = $"{Root}.rules-file {path}";
        if (!File.Exists(path) || TextFile.IsEmptyOrPipe(path)
            || HoconFile.LoadWithoutPipes(path) is not { IsRegular: true } file)
        {
            throw Error($"{what} is missing, empty or a pipe; write the rules to a regular file");
        }

        foreach (var (key, value) in Entries(what, file.RequireComplete().Content.Root, RuleKeys))
        {
            access[key] = value;
        }

        if (!HasUsers())
        {
            throw Error($"{what} has no users, so every caller would have full access; add a section users");
        }

        bool HasUsers() => Entries($"{Root}.users", access.GetValueOrDefault("users"), null).Count > 0;
    }

    private (string? Token, string? File) OwnToken(
        Dictionary<string, HoconValue> access, string? tokenFile, string? variable)
    {
        var (token, file) = (Text(Root, access, "token"), Text(Root, access, "token-file"));
        if (token is not null && file is not null)
        {
            throw Error($"{Root} has both token and token-file; remove one of them");
        }

        return tokenFile is not null ? FromFile("--token-file", tokenFile, "")
            : !string.IsNullOrWhiteSpace(variable) ? (Token(AccessRules.TokenVariable, variable.Trim(), ""), null)
            : token is not null ? (Token($"{Root}.token", token, $" ({source})"), null)
            : file is not null ? FromFile($"{Root}.token-file", file, $" ({source})")
            : (null, null);

        (string?, string?) FromFile(string what, string path, string where) =>
            (Token($"{what} {path}", ReadSecrets(what, path, where)[0].Trim(), where), path);
    }

    private string[] ReadSecrets(string what, string path, string where)
    {
        var file = Pipes.GetValueOrDefault(path) ?? SecretFile.Read(what, path, where, allowsPipe: !IsReload);
        if (!file.IsRegular)
        {
            Pipes.TryAdd(path, file);
        }

        return file.Lines;
    }

    private AccessUser User(string name, HoconValue value, Permissions anonymous)
    {
        if (!IsName(name))
        {
            throw Error(
                $"{Root}.users: a name must have 1 to 64 letters, digits and the characters . @ - _, "
                + $"and must not be {Caller.AnonymousName}");
        }

        var path = $"{Root}.users.{name}";
        var user = Entries(path, value, UserKeys);
        var (tokens, hashes, files) = (Secrets("token"), Secrets("token-sha256"), Secrets("token-file"));
        var (passwords, certificates) = (Secrets("password-file"), List(path, user, "certificate"));
        var kinds = new[] { tokens, hashes, files }.Count(static given => !given.IsEmpty);
        if (kinds > 1 || kinds + passwords.Length + certificates.Length == 0)
        {
            throw Error($"{path} needs one of token, token-sha256 and token-file, a password-file or a certificate");
        }

        if (!user.ContainsKey("may") && !user.ContainsKey("keys"))
        {
            throw Error($"{path}.may is missing; write may = [read, write] for all keys, or set keys");
        }

        if (hashes.Any(static hex => hex.Length != 64 || !hex.All(char.IsAsciiHexDigit)))
        {
            throw Error(
                $"{path}.token-sha256: it must be 64 hexadecimal digits, as printed by printf %s TOKEN | sha256sum");
        }

        var where = $" ({source})";
        ImmutableArray<byte[]> digests =
        [
            .. hashes.Select(static hex => Convert.FromHexString(hex)),
            .. tokens.Select(token => AccessRules.Digest(Token($"{path}.token", token, where))),
        ];
        var permissions = PermissionsOf(path, user, "may");
        var caller = new Caller(name, permissions | anonymous) { Keys = GrantsOf(path, user, permissions) };
        var made = new AccessUser(caller, digests, certificates, null);
        try
        {
            var read = files.SelectMany(file => Lines("token-file", file)
                    .Select(line => Token($"{path}.token-file {file}", line.Trim(), where)))
                .Concat(passwords.SelectMany(file => Lines("password-file", file))
                    .Select(password => AccessRules.TokenOfPassword(name, password)));
            return made with { Digests = digests.AddRange(read.Select(AccessRules.Digest)) };
        }
        catch (ConfigurationException fault)
        {
            return made with { Fault = fault.Message };
        }

        string[] Lines(string key, string file) => ReadSecrets($"{path}.{key}", file, where);

        ImmutableArray<string> Secrets(string key) =>
            user.TryGetValue(key, out var one) && one.IsString() && string.IsNullOrEmpty(one.GetString()) ? []
            : List(path, user, key) is { Length: <= SecretFile.MaxSecrets } list ? list
            : throw Error($"{path}.{key}: a list can have two entries, the old one and the new one");
    }

    private KeyGrants GrantsOf(string path, Dictionary<string, HoconValue> user, Permissions onAllKeys)
    {
        try
        {
            return user.TryGetValue("keys", out var keys) ? KeyGrantsSetting.Read(keys, onAllKeys) : KeyGrants.None;
        }
        catch (FormatException fault)
        {
            throw Error($"{path}.keys: {fault.Message}");
        }
    }

    private void RequireDistinct(
        ImmutableArray<AccessUser> users, string what, Func<AccessUser, IEnumerable<string>> marks)
    {
        var owners = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var user in users)
        {
            foreach (var mark in marks(user))
            {
                if (!owners.TryAdd(mark, user.Caller.Name) && owners[mark] != user.Caller.Name)
                {
                    throw Error(
                        $"{Root}.users: {owners[mark]} and {user.Caller.Name} have the same {what}; "
                        + "each needs its own");
                }
            }
        }
    }

    private static string Token(string what, string text, string where) =>
        text.Length is > 0 and <= AccessRules.MaxTokenLength && !text.AsSpan().ContainsAnyExceptInRange('!', '~')
            ? text
            : throw new ConfigurationException($"{what} does not contain a valid token: {TokenForm}{where}");

    /// <summary>The entries of a section, except those that are null.</summary>
    /// <param name="known">The allowed keys, or null to allow any.</param>
    private Dictionary<string, HoconValue> Entries(string path, HoconValue? value, string[]? known)
    {
        if (value is null || value.Values.Count == 0 || HoconValues.IsNull(value))
        {
            return [];
        }

        var items = value.IsObject()
            ? value.GetObject().Items
            : throw Error($"{path} is a section: write {path} {{ … }}");
        if (known is not null && items.Keys.FirstOrDefault(key => !known.Contains(key)) is { } unknown)
        {
            throw Error(NearMiss.Find(unknown, known) is { } near
                ? $"{path}.{unknown} is not a known setting; did you mean {near}?"
                : $"{path} has an unknown setting; the known settings are {string.Join(", ", known)}");
        }

        return items.Where(static item => !HoconValues.IsNull(item.Value)).ToDictionary(StringComparer.Ordinal);
    }

    /// <summary>Null when it is missing or empty.</summary>
    private string? Text(string path, Dictionary<string, HoconValue> entries, string key) =>
        !entries.TryGetValue(key, out var value) ? null
        : !value.IsString() ? throw Error($"{path}.{key} is a section or list: it must be a string")
        : value.GetString() is { Length: > 0 } text ? text
        : null;

    /// <summary>Reads a list of strings. A single string counts as a list of one.</summary>
    private ImmutableArray<string> List(string path, Dictionary<string, HoconValue> entries, string key)
    {
        if (!entries.TryGetValue(key, out var value))
        {
            return [];
        }

        IList<HoconValue>? items = value.IsString() ? [value] : value.IsObject() ? null : value.GetArray();
        return items is not null && items.All(static item => item.IsString() && item.GetString() is { Length: > 0 })
            ? [.. items.Select(static item => item.GetString().Trim())]
            : throw Error($"{path}.{key}: it must be a string or a list of strings");
    }

    private Permissions PermissionsOf(string path, Dictionary<string, HoconValue> entries, string key) =>
        List(path, entries, key).Aggregate(Permissions.None, (permissions, word) => Words.GetValueOrDefault(word) switch
        {
            Permissions.None => throw Error($"{path}.{key}: it must be a list of {string.Join(", ", Words.Keys)}"),
            Permissions.Compact when !entries.ContainsKey("keys") =>
                throw Error($"{path}.{key}: compact is for a user with the setting keys; write includes it"),
            var named => permissions | named,
        });

    private ConfigurationException Error(string message) => new($"{message} ({source})");

    [GeneratedRegex(@"^[A-Za-z0-9.@_-]{1,64}\z", RegexOptions.CultureInvariant)]
    private static partial Regex NameForm();
}
