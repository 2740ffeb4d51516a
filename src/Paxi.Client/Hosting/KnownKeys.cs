using Akka.Configuration;
using Akka.Configuration.Hocon;
using NearMiss = Paxi.Actors.Configuration.NearMiss;

namespace Paxi.Actors.Hosting;

/// <summary>Refuses unknown keys in the section of an Akka plugin, where a typo would select the default.</summary>
internal static class KnownKeys
{
    /// <param name="reference">Every known key. The keys of a section that is empty here are not checked.</param>
    /// <param name="owner">The plugin, for error messages.</param>
    /// <exception cref="ConfigurationException">A key is unknown.</exception>
    public static void Check(Config section, Config reference, string owner) =>
        Check(section.Root.GetObject(), reference.Root.GetObject(), path: "", owner);

    private static void Check(HoconObject section, HoconObject reference, string path, string owner)
    {
        foreach (var (key, value) in section.Items)
        {
            if (!reference.Items.TryGetValue(key, out var standard))
            {
                var hint = NearMiss.Find(key, reference.Items.Keys) is { } near
                    ? $"did you mean {near}?"
                    : $"the known settings are {string.Join(", ", reference.Items.Keys.Order(StringComparer.Ordinal))}";
                throw new ConfigurationException(
                    $"{path}{key} is not a known setting (in the section of {owner}); {hint}");
            }

            if (value.IsObject() && standard.IsObject() && standard.GetObject() is { Items.Count: > 0 } nested)
            {
                Check(value.GetObject(), nested, $"{path}{key}.", owner);
            }
        }
    }
}
