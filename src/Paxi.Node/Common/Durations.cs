using System.Globalization;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Common;

/// <summary>Reads durations in arguments and URLs: seconds, days, or a time as in the settings.</summary>
internal static class Durations
{
    public const string TimeToLive = "a number of seconds, 1 to 31536000, or a duration such as 20s, 5m, 2h or 1d";

    private const NumberStyles Number = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;

    /// <summary>The bounds are in seconds.</summary>
    public static bool TryParse(string text, double min, double max, out double seconds)
    {
        seconds = double.TryParse(text, Number, CultureInfo.InvariantCulture, out var number) ? number
            : text.EndsWith('d') && SettingKind.TimeOf(text[..^1] + "h") is { } asHours ? 24 * asHours / 1000
            : (SettingKind.TimeOf(text) ?? double.NaN) / 1000;
        return seconds >= min && seconds <= max;
    }

    public static bool TryTimeToLive(string text, out TimeSpan time)
    {
        var isValid = TryParse(text, 1, 31_536_000, out var seconds);
        time = isValid ? TimeSpan.FromSeconds(seconds) : default;
        return isValid;
    }
}
