using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>Reads and writes single HOCON values.</summary>
internal static class HoconValues
{
    /// <summary>Whether a key was given HOCON's null.</summary>
    public static bool IsNull(HoconValue value) => value.IsString() && value.GetString() is null;

    /// <summary>Returns the value as a quoted string on one line.</summary>
    public static string Quote(string value)
    {
        var escaped = value.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        return $"\"{escaped.ReplaceLineEndings(" ")}\"";
    }
}
