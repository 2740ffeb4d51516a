using Google.Protobuf;
using Paxi.Actors.Security;
using Paxi.Actors.Store;

namespace Paxi.Node.Migration;

/// <summary>
/// Translates the users and roles of etcd into <c>paxi.access.users</c>. What cannot be expressed is left out and named
/// in a comment, so no user gets more keys than it had.
/// </summary>
internal sealed class EtcdAccess
{
    private const string RootRole = "root";

    private readonly List<User> _users;
    private readonly Dictionary<string, List<KeyGrant>> _roles = new(StringComparer.Ordinal);

    /// <param name="users">The entries of the bucket <c>authUsers</c>.</param>
    /// <param name="roles">The entries of the bucket <c>authRoles</c>.</param>
    /// <exception cref="InvalidDataException">A record is damaged.</exception>
    public EtcdAccess(IEnumerable<BoltEntry> users, IEnumerable<BoltEntry> roles)
    {
        _users = [.. users.Select(static entry => UserOf(EtcdRecord.Parse(UserRecord.Parser, entry.Value.Span)))];
        foreach (var role in roles.Select(static entry => EtcdRecord.Parse(RoleRecord.Parser, entry.Value.Span)))
        {
            _roles[TextOf(role.Name)] = [.. role.Permissions.Select(GrantOf)];
        }
    }

    public int Users => _users.Count;

    public int Roles => _roles.Count;

    /// <summary>The lines of the configuration, in visible ASCII characters.</summary>
    public IEnumerable<string> Configuration() =>
    [
        "# For Patroni and etcdctl --cluster, add: paxi.access.open-member-list = on",
        "paxi.access.users {",
        "  # Add a user for the replicas, with may = [replicate].",
        "  # etcd stores only hashes of passwords. Put each user's password into its password-file.",
        "  # For a user that also logs in with a certificate, add: certificate = NAME",
        "  # Unlike in etcd, a certificate also matches by its DNS names, and case is ignored.",
        "  # Only root can compact here. For another user that compacts, such as Kubernetes, add: may = [compact]",
        .. _users.Take(AccessSection.MaxUsers - 1).SelectMany(LinesOf).Select(static line => $"  {line}"),
        .. _users.Skip(AccessSection.MaxUsers - 1).Select(static user =>
            $"  # Left out: the user {Quote(user.Name)}, because the limit is {AccessSection.MaxUsers} users."),
        .. _roles.Keys.Except(_users.SelectMany(static user => user.Roles))
            .Select(static role => $"  # Left out: the role {Quote(role)}, which no user has."),
        "}",
    ];

    private static string Quote(string text) => KeyGrantsSetting.Quote(text);

    private static string TextOf(ByteString name) => KeyEncoding.GetString(name.Span);

    private static User UserOf(UserRecord user) =>
        new(TextOf(user.Name), [.. user.Roles.Select(TextOf)], HasPassword: user.Options is not { NoPassword: true });

    private static KeyGrant GrantOf(PermissionRecord permission)
    {
        var range = new KeyRange(permission.Key.Memory, permission.RangeEnd.Memory);
        return new KeyGrant(range, permission.Access switch
        {
            PermissionRecord.Types.Access.Read => Permissions.Read,
            PermissionRecord.Types.Access.Write => Permissions.Write,
            PermissionRecord.Types.Access.ReadWrite => Permissions.Read | Permissions.Write,
            _ => Permissions.None,
        });
    }

    /// <summary>etcd sorts an empty bound after all keys, so a range that starts with one grants nothing.</summary>
    private static bool IsExpressible(KeyGrant grant) =>
        grant is { Permissions: not Permissions.None, Range.Start.IsEmpty: false }
        && grant.Range.Contains(grant.Range.Start.Span) && KeyGrantsSetting.Write(grant) is not null;

    private IEnumerable<string> LinesOf(User user)
    {
        if (!AccessSection.IsName(user.Name) || user.Name == "null")
        {
            // The name is part of the login, so only the operator can choose another.
            return
            [
                $"# Left out: the user {Quote(user.Name)}. Rename it, using 1 to 64 letters, digits and . @ - _",
                .. SectionOf(user with { Name = "NAME" }).Select(static line => $"# {line}"),
            ];
        }

        return !user.HasPassword
            && _users.Count(other => other.Name.Equals(user.Name, StringComparison.OrdinalIgnoreCase)) > 1
            ? [$"# Left out: the user {Quote(user.Name)}. Paxi ignores case in certificates, so the name is ambiguous."]
            : SectionOf(user);
    }

    private IEnumerable<string> SectionOf(User user) =>
    [
        $"{Quote(user.Name)} {{",
        user.HasPassword
            ? $"  password-file = \"secrets/{user.Name}.password\""
            : $"  certificate = {Quote(user.Name)}",
        .. (user.Roles.Contains(RootRole) ? ["may = [read, write, members]"] : PermissionsOf(user))
            .Select(static line => $"  {line}"),
        "}",
    ];

    private List<string> PermissionsOf(User user)
    {
        var (lines, grants) = (new List<string>(), new List<KeyGrant>());
        foreach (var role in user.Roles)
        {
            foreach (var grant in _roles.GetValueOrDefault(role, []).Where(grant => !grants.Contains(grant)))
            {
                var problem = !IsExpressible(grant) ? "is empty or cannot be written here"
                    : KeyGrants.ExceedLimits([.. grants, grant]) ? "exceeds the limits for one user"
                    : null;
                if (problem is null)
                {
                    grants.Add(grant);
                }
                else
                {
                    lines.Add($"# Left out: the permission of the role {Quote(role)} for "
                        + $"{Quote(grant.Range.ToString())}, which {problem}.");
                }
            }
        }

        return grants.Count == 0
            ? [.. lines, "may = []"]
            : [.. lines, "keys = [", .. grants.Select(static grant => $"  {KeyGrantsSetting.Write(grant)}"), "]"];
    }

    private sealed record User(string Name, string[] Roles, bool HasPassword);
}
