using System.Collections.Immutable;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>
/// The cluster-wide settings, as opposed to machine-local ones, as pairs of a key relative to <c>paxi</c> and a text.
/// They are never parsed as HOCON, so they cannot include files or read environment variables.
/// </summary>
internal static class SharedSettings
{
    private const string Protocols = "protocol.";

    /// <summary>The shared keys and sections. A new setting is machine-local until it is listed here.</summary>
    private static readonly string[] Shared =
    [
        "algorithm", "admin", "read", "protocol", "quorum", "grid", "steal", "partition", "groups", "group-size",
        "owners", "epochs", "thrifty", "ephemeral-leader", "batch", "heartbeat-interval", "election-timeout",
        "retransmit-interval", "lease", "leader", "snapshot", "sessions", "store", "client", "etcd-max-txn-ops",
    ];

    private static readonly Dictionary<string, string> Defaults = Leaves("", Reference.Section().Root).ToDictionary();

    /// <summary>Whether a key, relative to <c>paxi</c>, is reported to clients and joining nodes.</summary>
    public static bool IsShared(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var segments = key.Split('.');
        // A dispatcher names types to load, and a quota depends on the memory of the machine.
        return Shared.Contains(segments[0]) && segments is not (["client", "dispatcher", ..] or ["store", "quota"]);
    }

    /// <summary>
    /// Whether this release knows the key. The keys of a protocol are checked when that protocol starts.
    /// </summary>
    public static bool IsKnown(string key) =>
        Defaults.ContainsKey(key) || key.StartsWith(Protocols, StringComparison.Ordinal);

    /// <summary>
    /// The shared settings that differ from their defaults. Leaving out the rest lets a release with fewer keys accept
    /// them.
    /// </summary>
    /// <param name="protocol">
    /// The section of <c>paxi.protocol</c> that is in use. The others were not validated.
    /// </param>
    public static ImmutableSortedDictionary<string, string> Of(PaxiSettings settings, string protocol)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var section = settings.Section;
        return Defaults.Keys.Where(IsShared)
            .Select(key => KeyValuePair.Create(
                key, SettingKind.Of(key, key, Defaults[key])
                    .Shortest(SettingKind.TextOf(key, section.GetValue(key)) ?? SettingKind.Null)))
            .Where(static pair => pair.Value != Defaults[pair.Key])
            .Concat(OfProtocol(section, protocol))
            .ToImmutableSortedDictionary(StringComparer.Ordinal);
    }

    /// <summary>
    /// Builds settings from those that a cluster has shared. Machine-local keys among them are ignored.
    /// </summary>
    /// <param name="source">The node that shared them, for messages.</param>
    /// <param name="replicas">The replicas, at least one.</param>
    /// <param name="shared">The shared settings, as returned by <see cref="Of"/>.</param>
    /// <param name="own">This machine's settings, which take precedence, or null for none.</param>
    /// <exception cref="ConfigurationException">
    /// A key is unknown or a value is invalid. The message is one line for the user.
    /// </exception>
    public static PaxiSettings Create(
        string source, ImmutableArray<ReplicaAddress> replicas, IEnumerable<KeyValuePair<string, string>> shared,
        MachineSettings? own = null)
    {
        var known = Reference.Section().Root.GetObject().Items;
        var taken = shared.Where(pair => IsShared(pair.Key) || !known.ContainsKey(pair.Key.Split('.')[0]));
        var root = Tree([.. taken.Select(static pair => (pair.Key.Split('.'), pair.Value))], 0, source);
        var section = root.GetObject().Items.Count == 0 ? Config.Empty : new Config(new HoconRoot(root));
        SettingsCheck.CheckSection(HoconFile.Of(source, Reference.Under("paxi", section)));
        own ??= MachineSettings.Load(null, SettingsOverrides.None);
        var written = own.Section.IsEmpty ? section : section.IsEmpty ? own.Section : own.Section.WithFallback(section);
        var settings = SettingsLoader.CreateFromFile(source, replicas, written, own.Akka, own.Overrides, own.Access);
        return settings with
        {
            Warnings = own.Warnings,
            AkkaSource = own.Source ?? source,
            Written = own.Section,
            InheritsSettings = true,
        };
    }

    /// <summary>The shared keys that a file sets, even to their defaults.</summary>
    /// <param name="written">The section <c>paxi</c> without the defaults.</param>
    internal static IEnumerable<string> KeysIn(Config written, string protocol) => written.IsEmpty
        ? []
        : Defaults.Keys.Where(IsShared).Where(written.HasPath)
            .Concat(OfProtocol(written, protocol).Select(static pair => pair.Key));

    private static IEnumerable<KeyValuePair<string, string>> OfProtocol(Config section, string protocol)
    {
        var path = Protocols + protocol;
        return section.HasPath(path) && section.GetValue(path).IsObject() ? Leaves(path, section.GetValue(path)) : [];
    }

    private static HoconValue Tree((string[] Path, string Text)[] pairs, int depth, string source)
    {
        var value = new HoconValue();
        if (pairs.FirstOrDefault(pair => pair.Path.Length == depth) is ({ } path, var text))
        {
            value.AppendValue(pairs.Length == 1 ? new HoconLiteral { Value = text }
                : throw new ConfigurationException(
                    $"paxi.{string.Join('.', path)} is both a value and a section ({source})"));
            return value;
        }

        if (depth == HoconLimits.MaxDepth)
        {
            throw new ConfigurationException($"paxi.{HoconValues.Excerpt(string.Join('.', pairs[0].Path))} is nested "
                + $"more than {HoconLimits.MaxDepth} levels deep ({source})");
        }

        var section = new HoconObject();
        foreach (var group in pairs.GroupBy(pair => pair.Path[depth]))
        {
            section.Items.Add(group.Key, Tree([.. group], depth + 1, source));
        }

        value.AppendValue(section);
        return value;
    }

    private static IEnumerable<KeyValuePair<string, string>> Leaves(string path, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(
            item => Leaves(path.Length == 0 ? item.Key : $"{path}.{item.Key}", item.Value))
        : value.IsString() ? [new(path, value.GetString() ?? SettingKind.Null)] : [];
}
