namespace Paxi.Actors.Security;

/// <summary>Set operations on permissions.</summary>
internal static class RightsExtensions
{
    public static Rights With(this Rights rights, Rights added) => rights | added;

    public static Rights Without(this Rights rights, Rights removed) => rights & ~removed;

    public static bool HasAnyOf(this Rights rights, Rights others) => (rights & others) != Rights.None;
}
