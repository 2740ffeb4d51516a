using Google.Protobuf;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Remoting.Security;

namespace Paxi.Node.Migration;

/// <summary>
/// Translates the users and roles of etcd into <c>paxi.access.users</c>. What cannot be expressed is left out and named
/// in a comment, so no user gets more keys than it had.
/// </summary>
/// <remarks>
/// The records are protobuf messages of the package <c>authpb</c>.
/// <code>
/// user       := 1 name, 2 password hash, 3 role*, 4 options { 1 no password }
/// role       := 1 name, 2 permission*
/// permission := 1 type (0 read, 1 write, 2 both), 2 key, 3 range end
/// </code>
/// </remarks>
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
        _users =
        [
            .. users.Select(static entry => FieldsOf(entry.Value)).Select(static user => new User(
                user[1].LastOrDefault().Text,
                [.. user[3].Select(static role => role.Text)],
                HasPassword: FieldsOf(user[4].LastOrDefault().Bytes)[1].LastOrDefault().Number == 0)),
        ];
        foreach (var role in roles.Select(static entry => FieldsOf(entry.Value)))
        {
            _roles[role[1].LastOrDefault().Text] = [.. role[2].Select(static field => GrantOf(FieldsOf(field.Bytes)))];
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

    private static KeyGrant GrantOf(ILookup<int, Field> permission)
    {
        var range = new KeyRange(permission[2].LastOrDefault().Bytes, permission[3].LastOrDefault().Bytes);
        return new KeyGrant(range, permission[1].LastOrDefault().Number switch
        {
            0 => Rights.Read,
            1 => Rights.Write,
            2 => Rights.Read | Rights.Write,
            _ => Rights.None,
        });
    }

    /// <summary>etcd sorts an empty bound after all keys, so a range that starts with one grants nothing.</summary>
    private static bool IsExpressible(KeyGrant grant) =>
        grant is { Rights: not Rights.None, Range.Start.IsEmpty: false }
        && grant.Range.Contains(grant.Range.Start.Span) && KeyGrantsSetting.Write(grant) is not null;

    private static ILookup<int, Field> FieldsOf(ReadOnlyMemory<byte> message)
    {
        var fields = new List<Field>();
        try
        {
            using var input = new CodedInputStream(message.ToArray());
            for (uint tag; (tag = input.ReadTag()) != 0;)
            {
                fields.Add(WireFormat.GetTagWireType(tag) switch
                {
                    WireFormat.WireType.Varint => new Field(tag, input.ReadInt64(), default),
                    WireFormat.WireType.LengthDelimited => new Field(tag, 0, input.ReadBytes().Memory),
                    _ => throw BoltFile.Damaged("a user or role has an unknown field"),
                });
            }
        }
        catch (InvalidProtocolBufferException)
        {
            throw BoltFile.Damaged("a user or role cannot be decoded");
        }

        return fields.ToLookup(static field => WireFormat.GetTagFieldNumber(field.Tag));
    }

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

    private readonly record struct Field(uint Tag, long Number, ReadOnlyMemory<byte> Bytes)
    {
        public string Text => KeyEncoding.GetString(Bytes.Span);
    }
}
