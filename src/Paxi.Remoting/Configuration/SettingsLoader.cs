using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Commands;
using Paxi.Actors.Security;

namespace Paxi.Actors.Configuration;

/// <summary>Builds <see cref="PaxiSettings"/> from a file and the command line.</summary>
internal static class SettingsLoader
{
    /// <summary>Sections whose keys Akka reads.</summary>
    private static readonly string[] AkkaSections = ["akka", "paxi.dispatcher", "paxi.client.dispatcher"];

    /// <inheritdoc cref="PaxiSettings.Load"/>
    public static PaxiSettings Load(string? configPath, SettingsOverrides overrides, bool anySystem = false)
    {
        var local = LocalReplicas(overrides);
        CheckOptions(overrides);
        var path = configPath ?? PaxiSettings.DefaultFile;
        if (configPath is null && !File.Exists(path) && local is { } replicas)
        {
            return CreateFromFile("no configuration file", replicas, Config.Empty, Config.Empty, overrides);
        }

        var file = Read(path);
        return FromFile(path, file, local, overrides, SectionReader(path, file), anySystem);
    }

    /// <inheritdoc cref="PaxiSettings.Parse"/>
    public static PaxiSettings Parse(string source, string text, SettingsOverrides overrides)
    {
        var local = LocalReplicas(overrides);
        CheckOptions(overrides);
        return FromFile(source, TranslateAndCheck(HoconFile.Parse(source, text)), local, overrides);
    }

    /// <param name="local">The replicas that take the place of the file's; null for none.</param>
    private static PaxiSettings FromFile(
        string path, HoconFile file, ImmutableArray<ReplicaAddress>? local, SettingsOverrides overrides,
        Func<Config>? readSection = null, bool anySystem = false)
    {
        var own = local is null && NodeFile.IsOne(file.Content) ? TakeOwnAddress(file, overrides, anySystem) : null;
        var (section, akka) = Sections(file);
        var listed = own is not null ? [own]
            : local is null ? ReplicaAddresses.Read(file, anySystem)
            : ReplicaAddresses.Secured(local.Value, section, akka);
        var access = ReadAccess(section, path, overrides, readSection);
        var settings = CreateFromFile(path, listed, section, akka, overrides, access);
        return settings with
        {
            Warnings = [.. file.Warnings],
            Written = section,
            IsNodeFile = own is not null,
        };
    }

    private static ReplicaAddress TakeOwnAddress(HoconFile file, SettingsOverrides overrides, bool isClient)
    {
        var (section, akka) = Sections(file);
        var hasTls = TlsPaths.Of(section) is not null || (overrides.Authority ?? overrides.Certificate) is not null
            || ReplicaAddresses.HasAkkasTls(akka);

        // The server may get its ID from --id. A client only asks that node for the cluster's replicas.
        ReplicaId? placeholder = isClient ? new ReplicaId(1, 1) : null;
        return NodeFile.Take(file, overrides.Id ?? IdSettings.ReadId(section) ?? placeholder, hasTls);
    }

    /// <summary>A function that reads the section <c>paxi</c> of the file again; null for a pipe.</summary>
    public static Func<Config>? SectionReader(string path, HoconFile? file) =>
        file is { IsRegular: true }
            ? () => Sections(TranslateAndCheck(HoconFile.LoadWithoutPipes(path)).RequireComplete(file)).Section
            : null;

    /// <summary>Reads and validates a file, except for its replica addresses.</summary>
    public static HoconFile Read(string path)
    {
        if (path.Length == 0)
        {
            throw new ConfigurationException("--config needs the name of a file");
        }

        return TranslateAndCheck(HoconFile.Load(path));
    }

    private static HoconFile TranslateAndCheck(HoconFile file)
    {
        OriginalConfiguration.Translate(file);
        YesAndNo.Translate(file.Content);
        SettingsCheck.Check(file);
        foreach (var akkaSection in AkkaSections.Where(file.Content.HasPath))
        {
            DropNulls(file.Content.GetValue(akkaSection).GetObject());
        }

        return file;
    }

    public static (Config Section, Config Akka) Sections(HoconFile file) => (
        file.Content.HasPath("paxi") ? file.Content.GetConfig("paxi") : Config.Empty,
        file.Content.HasPath("akka") ? Reference.Under("akka", file.Content.GetConfig("akka")) : Config.Empty);

    /// <inheritdoc cref="PaxiSettings.Of"/>
    public static PaxiSettings Of(ActorSystem system) =>
        Of($"configuration of the actor system {system.Name}", system.Settings.Config);

    /// <summary>Reads the section <c>paxi</c> of a configuration that is already in memory.</summary>
    public static PaxiSettings Of(string source, Config config)
    {
        var file = HoconFile.Of(source, config);
        SettingsCheck.CheckSection(file);
        return Create(
            source,
            ReplicaAddresses.Read(file, anySystem: true),
            Reference.Section(config.GetConfig("paxi")),
            Config.Empty,
            SettingsOverrides.None);
    }

    /// <summary>
    /// Removes null values. In HOCON they mean that the key is absent, but Akka would treat them as values and fail.
    /// </summary>
    private static void DropNulls(HoconObject? section)
    {
        foreach (var (key, value) in section?.Items.ToArray() ?? [])
        {
            if (HoconValues.IsNull(value))
            {
                section!.Items.Remove(key);
            }
            else if (value.IsObject())
            {
                DropNulls(value.GetObject());
            }
        }
    }

    private static ImmutableArray<ReplicaAddress>? LocalReplicas(SettingsOverrides overrides) =>
        (overrides.Zones, overrides.Nodes) switch
        {
            (null, null) => null,
            ({ } zones, { } nodes) => ReplicaAddresses.Local(zones, nodes),
            _ => throw new ConfigurationException(
                "--zones and --nodes must be used together: "
                + "they give the number of zones and of replicas in each zone"),
        };

    public static void CheckOptions(SettingsOverrides overrides)
    {
        if (overrides.Journal is { } journal)
        {
            SettingsCheck.CheckOption("journal", "--journal", journal);
        }

        if (overrides.Data is { Length: 0 })
        {
            throw new ConfigurationException("--data needs the name of a directory");
        }
    }

    public static PaxiSettings CreateFromFile(
        string source, ImmutableArray<ReplicaAddress> replicas, Config written, Config akka,
        SettingsOverrides overrides,
        AccessRules? access = null)
    {
        if (!written.IsEmpty)
        {
            // Objects merge key by key, so replicas of the file would stay beside those of the command line.
            written.Root.GetObject().Items.Remove("address");
            written.Root.GetObject().Items.Remove("http-address");
            written.Root.GetObject().Items.Remove("etcd-address");
        }

        if (overrides.EtcdPort is { } port)
        {
            replicas = ReplicaAddresses.WithEtcd(replicas, port);
        }

        var overriding = ConfigurationFactory.ParseString(OverridesAsHocon(replicas, overrides));
        var setsHistory = written.HasPath("store.history-bytes");
        var section = Reference.Section(written.IsEmpty ? overriding : overriding.WithFallback(written));
        return Create(source, replicas, section, akka, overrides, access) with { SetsHistoryBytes = setsHistory };
    }

    /// <param name="section">The section <c>paxi</c> with its defaults.</param>
    /// <param name="access">
    /// The access rules if they were already read. A token file may be a pipe, which can be read only once.
    /// </param>
    private static PaxiSettings Create(
        string source, ImmutableArray<ReplicaAddress> replicas, Config section, Config akka,
        SettingsOverrides overrides,
        AccessRules? access = null) => new()
        {
            Source = source,
            Overrides = overrides,
            Algorithm = section.GetString("algorithm"),
            Replicas = replicas,
            Admin = section.GetBoolean("admin"),
            Access = access ?? ReadAccess(section, source, overrides),
            Journal = section.GetString("journal") == "disk" ? JournalKind.Disk : JournalKind.Memory,
            DataDirectory = Path.GetFullPath(section.GetString("data")),
            ReadMode = Enum.Parse<ReadMode>(section.GetString("read"), ignoreCase: true),
            Section = section,
            Akka = akka,
            Tls = TlsFiles.Of(section),
        };

    public static AccessRules ReadAccess(
        Config section, string source, SettingsOverrides overrides, Func<Config>? readSection = null) =>
        new AccessSection(section, source, readSection)
            .Read(overrides.TokenFile, Environment.GetEnvironmentVariable(AccessRules.TokenVariable));

    /// <summary>The files of TLS that a section <c>paxi</c> and the command line name.</summary>
    public static TlsFiles? ReadTls(Config written, SettingsOverrides overrides)
    {
        var overriding = OverridesAsHocon([], overrides);
        return TlsFiles.Of(overriding.Length == 0 ? written
            : written.IsEmpty ? ConfigurationFactory.ParseString(overriding)
            : ConfigurationFactory.ParseString(overriding).WithFallback(written));
    }

    /// <summary>The HOCON text that overrides the file's section.</summary>
    private static string OverridesAsHocon(ImmutableArray<ReplicaAddress> replicas, SettingsOverrides overrides)
    {
        var text = new StringBuilder();
        (string, string?)[] options =
        [
            ("algorithm", overrides.Algorithm), ("journal", overrides.Journal), ("data", overrides.Data),
            (StartSettings.OriginalIsGoneKey, overrides.IsOriginalGone ? "on" : null),
            ("tls.authority", overrides.Authority), ("tls.certificate", overrides.Certificate),
            ("tls.key", overrides.Key ?? (overrides.Certificate is null ? null : "")),
        ];
        foreach (var (key, value) in options)
        {
            if (value is not null)
            {
                text.Append(key).Append(" = ").AppendLine(Quote(value));
            }
        }

        foreach (var replica in replicas)
        {
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"address.{Quote(replica.Id.ToString())} = {Quote(replica.Remote.ToString())}");
            if (replica.Rest is { } rest)
            {
                text.AppendLine(
                    CultureInfo.InvariantCulture,
                    $"http-address.{Quote(replica.Id.ToString())} = {Quote(rest.GetLeftPart(UriPartial.Authority))}");
            }

            if (replica.Etcd is { } etcd)
            {
                text.AppendLine(
                    CultureInfo.InvariantCulture,
                    $"etcd-address.{Quote(replica.Id.ToString())} = {Quote(etcd.GetLeftPart(UriPartial.Authority))}");
            }
        }

        return text.ToString();
    }

    public static string Quote(string value) => HoconValues.Quote(value);
}
