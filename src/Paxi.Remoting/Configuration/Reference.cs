using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>The defaults of every key, from <c>reference.conf</c>.</summary>
internal static class Reference
{
    private static readonly Lazy<Config> Parsed = new(static () =>
        ConfigurationFactory.FromResource("Paxi.Remoting.reference.conf", typeof(Reference).Assembly));

    /// <summary>
    /// The entire file: the section <c>paxi</c> and the Akka settings that it needs. As a fallback of an application's
    /// configuration, it does not affect the application's messages.
    /// </summary>
    public static Config Whole => Parsed.Value;

    /// <summary>
    /// The default section <c>paxi</c>, overridden by <paramref name="overrides"/>, which is the content of such a
    /// section.
    /// </summary>
    public static Config Section(Config? overrides = null) => overrides is null || overrides.IsEmpty
        ? Whole.GetConfig("paxi")
        : overrides.WithFallback(Whole.GetConfig("paxi"));

    /// <summary>Nests the content under <paramref name="key"/>.</summary>
    public static Config Under(string key, Config content)
    {
        if (content.IsEmpty)
        {
            return Config.Empty;
        }

        var section = new HoconObject();
        section.Items.Add(key, content.Root);
        var root = new HoconValue();
        root.AppendValue(section);
        return new Config(new HoconRoot(root));
    }
}
