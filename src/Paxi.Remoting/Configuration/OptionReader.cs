using System.Globalization;
using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Reads settings from the section <c>paxi</c>. A value that is out of range throws <see cref="ArgumentException"/>
/// with one line that names the key, the value and the allowed values.
/// </summary>
internal static class OptionReader
{
    /// <summary>Reads an integer.</summary>
    public static int Whole(Config paxi, string key, int least, int most)
    {
        var text = paxi.GetString(key) ?? "";
        return int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value)
            && value >= least && value <= most
            ? value
            : throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                $"paxi.{key} = {text}; it must be a whole number from {least} to {most}"));
    }

    /// <summary>Reads a size in bytes.</summary>
    public static long Size(Config paxi, string key, long least, long most)
    {
        var value = Read(paxi, key, static (config, path) => config.GetSize(path) ?? -1, "a size, such as 256k");
        return value >= least && value <= most
            ? value
            : throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                $"paxi.{key} = {paxi.GetString(key)}; it must be from {least} to {most} bytes"));
    }

    /// <summary>Reads a duration. The bounds are in milliseconds.</summary>
    public static TimeSpan Span(Config paxi, string key, int least, int most)
    {
        var value = Read(
            paxi, key, static (config, path) => config.GetTimeSpan(path, allowInfinite: false),
            "a duration, such as 100ms");
        return value.TotalMilliseconds >= least && value.TotalMilliseconds <= most
            ? value
            : throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                $"paxi.{key} = {paxi.GetString(key)}; it must be from {least} ms to {most} ms"));
    }

    /// <summary>Reads one of the given words.</summary>
    public static string Word(Config paxi, string key, params ReadOnlySpan<string> words)
    {
        var text = paxi.GetString(key) ?? "";
        return words.Contains(text)
            ? text
            : throw new ArgumentException(
                $"paxi.{key} = {text}; it must be one of: {string.Join(", ", words.ToArray())}");
    }

    /// <summary>Reads a floating-point number.</summary>
    public static double Number(Config paxi, string key, double least, double most)
    {
        var text = paxi.GetString(key) ?? "";
        return double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) && value >= least
            && value <= most
            ? value
            : throw new ArgumentException(string.Create(
                CultureInfo.InvariantCulture, $"paxi.{key} = {text}; it must be a number from {least} to {most}"));
    }

    /// <summary>Like <see cref="Config.GetByteSize(string)"/>, which accepts no fraction such as 1.5 GB.</summary>
    internal static long? GetSize(this Config paxi, string key) =>
        (long?)SettingKind.SizeOf(paxi.GetString(key) ?? "") ?? paxi.GetByteSize(key);

    private static T Read<T>(Config paxi, string key, Func<Config, string, T> read, string form)
    {
        try
        {
            return read(paxi, key);
        }
        catch (Exception cause) when (cause is FormatException or ConfigurationException or OverflowException)
        {
            throw new ArgumentException($"paxi.{key} = {paxi.GetString(key)}; it must be {form}", cause);
        }
    }
}
