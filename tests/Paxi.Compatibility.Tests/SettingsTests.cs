using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// A configuration file that was written for a released version is read, and what it does not say means the same.
/// </summary>
public sealed class SettingsTests
{
    [Fact]
    public void Settings_and_their_defaults_remain()
    {
        using var stream = typeof(PaxiSettings).Assembly.GetManifestResourceStream("Paxi.Actors.reference.conf")
            ?? throw new InvalidOperationException("Paxi.Actors holds no reference.conf");
        using var reader = new StreamReader(stream);
        var present = Flatten("paxi", ConfigurationFactory.ParseString(reader.ReadToEnd()).GetValue("paxi"))
            .Order(StringComparer.Ordinal).ToList();
        Released.AssertKept("settings.txt", () => present, released => released.Except(present).Select(line =>
        {
            var key = line[..(line.IndexOf('=', StringComparison.Ordinal) + 1)];
            return present.Find(one => one.StartsWith(key, StringComparison.Ordinal)) is { } now
                ? $"{line} is now {now}" : $"{line} is gone";
        }));
    }

    private static IEnumerable<string> Flatten(string path, HoconValue value)
    {
        if (!value.IsObject())
        {
            return [$"{path} = {value.GetString()}"];
        }

        var items = value.GetObject().Items;
        return items.Count == 0
            ? [$"{path} = {{}}"]
            : items.SelectMany(item => Flatten($"{path}.{item.Key}", item.Value));
    }
}
