namespace Paxi.Actors.Security;

/// <summary>How an operator accepts that the tokens of users cross the network without TLS.</summary>
internal static class ClearText
{
    public const string Key = "clear-text";

    public const string Setting = $"paxi.access.{Key} = on";

    /// <summary>
    /// With the value <c>on</c>, this variable replaces the setting. Unlike the setting, it does not stop the previous
    /// release from starting or from reloading its users.
    /// </summary>
    public const string Variable = "PAXI_CLEAR_TEXT";

    public static bool IsAllowedBy(AccessRules rules) =>
        rules.AllowsClearText || IsOn(Environment.GetEnvironmentVariable(Variable));

    public static bool IsOn(string? variable) => variable?.Trim() is "on" or "true" or "yes" or "1";
}
