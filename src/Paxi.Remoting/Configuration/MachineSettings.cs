using Akka.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Configuration;

/// <summary>What a node sets for itself when it takes the rest from a deployment, by <see cref="SharedSettings"/>.</summary>
public sealed class MachineSettings
{
    private MachineSettings(HoconFile? file, SettingsOverrides overrides, string source)
    {
        (Section, Akka) = file is null ? (Config.Empty, Config.Empty) : SettingsLoader.Sections(file);
        (Overrides, Warnings) = (overrides, [.. file?.Warnings ?? []]);
        Access = SettingsLoader.ReadAccess(Section, source, overrides);
        Tls = SettingsLoader.ReadTls(Section, overrides);
    }

    private MachineSettings(PaxiSettings settings) =>
        (Section, Akka, Overrides, Access, Tls) = (
            Reference.Under("tls", settings.Section.GetConfig("tls")), Config.Empty, SettingsOverrides.None, settings.Access, settings.Tls);

    /// <inheritdoc cref="PaxiSettings.Access"/>
    public AccessRules Access { get; }

    /// <inheritdoc cref="PaxiSettings.Tls"/>
    public TlsFiles? Tls { get; }

    internal Config Section { get; }

    internal Config Akka { get; }

    internal SettingsOverrides Overrides { get; }

    internal IReadOnlyList<string> Warnings { get; } = [];

    /// <summary>The token, the rules and the certificates of these settings, and nothing else of them.</summary>
    public static MachineSettings Of(PaxiSettings settings) => new(settings ?? throw new ArgumentNullException(nameof(settings)));

    /// <param name="configPath">A file whose replicas, if it lists any, are passed over; null for no file.</param>
    /// <param name="overrides">Go in front of the file.</param>
    /// <exception cref="ConfigurationException">The one line to print.</exception>
    public static MachineSettings Load(string? configPath, SettingsOverrides overrides)
    {
        ArgumentNullException.ThrowIfNull(overrides);
        SettingsLoader.CheckOptions(overrides);
        return new MachineSettings(
            configPath is null ? null : SettingsLoader.Read(configPath),
            overrides, configPath ?? "no configuration file");
    }
}
