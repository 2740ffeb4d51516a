namespace Paxi.Actors.Security;

/// <summary>Set operations on permissions.</summary>
internal static class PermissionsExtensions
{
    public static Permissions With(this Permissions permissions, Permissions added) => permissions | added;

    public static Permissions Without(this Permissions permissions, Permissions removed) => permissions & ~removed;

    public static bool HasAnyOf(this Permissions permissions, Permissions others) =>
        (permissions & others) != Permissions.None;
}
