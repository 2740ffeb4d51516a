using Akka.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Configuration;

/// <summary>
/// The local settings, such as TLS and access rules, of a node or client that gets the cluster-wide settings from a
/// running cluster.
/// </summary>
internal sealed class MachineSettings
{
    private MachineSettings(HoconFile? file, SettingsOverrides overrides, string source)
    {
        (Section, Akka) = file is null ? (Config.Empty, Config.Empty) : SettingsLoader.Sections(file);
        (Overrides, Warnings) = (overrides, [.. file?.Warnings ?? []]);
        Source = source;
        Access = SettingsLoader.ReadAccess(Section, source, overrides, SettingsLoader.SectionReader(source, file));
        Tls = SettingsLoader.ReadTls(Section, overrides);
    }

    private MachineSettings(PaxiSettings settings) =>
        (Section, Akka, Overrides, Access, Tls) = (
            Reference.Under("tls", settings.Section.GetConfig("tls")), Config.Empty, SettingsOverrides.None,
            settings.Access, settings.Tls);

    /// <inheritdoc cref="PaxiSettings.Access"/>
    public AccessRules Access { get; }

    /// <inheritdoc cref="PaxiSettings.Tls"/>
    public TlsFiles? Tls { get; }

    internal string? Source { get; private init; }

    internal Config Section { get; private init; }

    internal Config Akka { get; private init; }

    internal SettingsOverrides Overrides { get; private init; }

    internal IReadOnlyList<string> Warnings { get; private init; } = [];

    /// <summary>Takes only the token, the access rules and the certificates from the given settings.</summary>
    public static MachineSettings Of(PaxiSettings settings) =>
        new(settings ?? throw new ArgumentNullException(nameof(settings)));

    /// <summary>Equals <see cref="Load"/> for the file of these settings, which may be readable only once.</summary>
    internal static MachineSettings OfFile(PaxiSettings settings) => new(settings)
    {
        Source = settings.Source,
        Section = settings.Written,
        Akka = settings.Akka,
        Overrides = settings.Overrides,
        Warnings = settings.Warnings,
    };

    /// <param name="configPath">
    /// The configuration file, or null for none. Any replicas that it lists are ignored.
    /// </param>
    /// <param name="overrides">Values that override the file.</param>
    /// <exception cref="ConfigurationException">
    /// The configuration is invalid. The message is one line for the user.
    /// </exception>
    public static MachineSettings Load(string? configPath, SettingsOverrides overrides)
    {
        ArgumentNullException.ThrowIfNull(overrides);
        SettingsLoader.CheckOptions(overrides);
        return new MachineSettings(
            configPath is null ? null : SettingsLoader.Read(configPath),
            overrides, configPath ?? "no configuration file");
    }
}
