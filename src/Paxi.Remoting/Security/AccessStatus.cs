using System.Globalization;
using Paxi.Actors.Replicas;

namespace Paxi.Remoting.Security;

/// <summary>How a replica's access rules compare with those of its peers. It reveals nothing about them.</summary>
/// <param name="Same">The number of connected replicas with the same rules.</param>
/// <param name="Different">The number of connected replicas with users and other rules.</param>
internal sealed record AccessStatus(bool IsOn, int Same, int Different, bool HasFailedReload)
{
    public const string Role = "access";

    /// <summary>Null if the replica does not report the role.</summary>
    public static AccessStatus? Read(IReadOnlyDictionary<string, string>? values) => values is not null
        && int.TryParse(values.GetValueOrDefault("same_peers"), CultureInfo.InvariantCulture, out var same)
        && int.TryParse(values.GetValueOrDefault("different_peers"), CultureInfo.InvariantCulture, out var different)
            ? new(
                values.GetValueOrDefault("control") == "on", same, different,
                values.GetValueOrDefault("reload") == "failed")
            : null;

    public RoleStatus ToRole() => new(Role, new KeyValuePair<string, string>[]
    {
        new("control", IsOn ? "on" : "off"),
        new("same_peers", Same.ToString(CultureInfo.InvariantCulture)),
        new("different_peers", Different.ToString(CultureInfo.InvariantCulture)),
        new("reload", HasFailedReload ? "failed" : "ok"),
    });
}
