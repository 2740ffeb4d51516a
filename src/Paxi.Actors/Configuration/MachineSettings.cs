using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>What a node sets for itself when it takes the rest from a deployment, by <see cref="SharedSettings"/>.</summary>
public sealed class MachineSettings
{
    private MachineSettings((Config Section, Config Akka) written, SettingsOverrides overrides) =>
        (Section, Akka, Overrides) = (written.Section, written.Akka, overrides);

    internal Config Section { get; }

    internal Config Akka { get; }

    internal SettingsOverrides Overrides { get; }

    /// <param name="configPath">A file whose replicas, if it lists any, are passed over; null for no file.</param>
    /// <param name="overrides">Go in front of the file.</param>
    /// <exception cref="ConfigurationException">The one line to print.</exception>
    public static MachineSettings Load(string? configPath, SettingsOverrides overrides)
    {
        ArgumentNullException.ThrowIfNull(overrides);
        SettingsLoader.CheckOptions(overrides);
        return new MachineSettings(
            configPath is null ? (Config.Empty, Config.Empty) : SettingsLoader.Sections(SettingsLoader.Read(configPath)),
            overrides);
    }
}
