using System.Globalization;

namespace Paxi.Actors.Replicas;

/// <summary>How a replica's access rules compare with those of its peers. It reveals nothing about them.</summary>
/// <param name="Same">The number of connected replicas with the same rules.</param>
/// <param name="Different">The number of connected replicas with users and other rules.</param>
internal sealed record AccessStatus(bool IsOn, int Same, int Different, bool HasFailedReload)
{
    public const string Role = "access";
    public const string ControlKey = "control";
    public const string SameKey = "same_peers";
    public const string DifferentKey = "different_peers";
    public const string ReloadKey = "reload";
    public const string On = "on";
    public const string Failed = "failed";

    public RoleStatus ToRole() => new(Role, new KeyValuePair<string, string>[]
    {
        new(ControlKey, IsOn ? On : "off"),
        new(SameKey, Same.ToString(CultureInfo.InvariantCulture)),
        new(DifferentKey, Different.ToString(CultureInfo.InvariantCulture)),
        new(ReloadKey, HasFailedReload ? Failed : "ok"),
    });
}
