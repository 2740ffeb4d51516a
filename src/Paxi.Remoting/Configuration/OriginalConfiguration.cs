using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Translates the <c>config.json</c> of the original Paxi to the section <c>paxi</c>. JSON is HOCON, so the file is
/// already parsed. As in Go, the case of a field's name does not matter.
/// </summary>
internal static partial class OriginalConfiguration
{
    /// <summary>The file that the original reads if none is named.</summary>
    public const string DefaultFile = "config.json";

    /// <summary>The original's default, which differs from that of <c>reference.conf</c>.</summary>
    private const string DefaultPolicy = "paxi.steal.policy = consecutive";

    /// <summary>Whether a file named <c>*.json</c> has this format. It does not read pipes.</summary>
    public static bool IsAt(string path) => Find(path) is not null;

    /// <summary>Whether <see cref="IsAt"/> holds, and the file has a workload.</summary>
    public static bool HasBenchmark(string path) => Find(path) is { } file
        && file.Content.Root.GetObject().Items.Any(static field =>
            field.Key.Equals("benchmark", StringComparison.OrdinalIgnoreCase));

    /// <summary>Replaces the content of a file in this format, and adds a warning with the ignored fields.</summary>
    /// <exception cref="ConfigurationException">A replica ID or an address is invalid.</exception>
    public static void Translate(HoconFile file)
    {
        if (!Matches(file))
        {
            return;
        }

        List<string> settings = [DefaultPolicy];
        List<string> ignored = [];
        var sections = Config.Empty;
        foreach (var (name, value) in file.Content.Root.GetObject().Items)
        {
            if (name is "paxi" or "akka" && value.IsObject())
            {
                sections = Reference.Under(name, file.Content.GetConfig(name)).SafeWithFallback(sections);
            }
            else if (SettingsOf(file, name, value) is { } translated)
            {
                settings.AddRange(translated);
            }
            else if (Reference.Section().Root.GetObject().Items.ContainsKey(name.ToLowerInvariant()))
            {
                // Ignoring "tls" or "access" would start an unprotected server.
                throw Error(file, name, "is a setting of this program; move it into an object \"paxi\"");
            }
            else
            {
                ignored.Add(Printable(name));
            }
        }

        var merged = sections.WithFallback(ConfigurationFactory.ParseString(string.Join('\n', settings)));
        file.Content = new Config(new HoconRoot(merged.Root));
        if (ignored.Count > 0)
        {
            file.Warnings.Add($"{file.Locate(ignored[0])}: these fields of the original Paxi's format are ignored: "
                + $"{string.Join(", ", ignored)}. Settings of this program belong in an object \"paxi\"");
        }
    }

    private static HoconFile? Find(string path)
    {
        // A pipe has no length, and can be read only once.
        if (!path.EndsWith(".json", StringComparison.OrdinalIgnoreCase)
            || new FileInfo(path) is not { Exists: true, Length: > 0 })
        {
            return null;
        }

        try
        {
            var file = HoconFile.Load(path);
            return Matches(file) ? file : null;
        }
        catch (ConfigurationException)
        {
            // The file may belong to another program. If the user has named it, loading it reports the fault.
            return null;
        }
    }

    /// <summary>HOCON that only lacks <c>paxi { }</c> must remain an error, or its TLS would be ignored.</summary>
    private static bool Matches(HoconFile file) => file is { IsJson: true, Content.IsEmpty: false }
        && file.Content.Root.GetObject().Items.Any(static field =>
            field.Key.Equals("address", StringComparison.OrdinalIgnoreCase) && field.Value.IsObject());

    /// <returns>Lines of HOCON; null if the field has no equivalent.</returns>
    private static IEnumerable<string>? SettingsOf(HoconFile file, string name, HoconValue value)
    {
        return name.ToLowerInvariant() switch
        {
            // The parser also reads the name "null" as a missing value.
            "policy" when value.IsString() && string.IsNullOrEmpty(value.GetString()) => [Line("steal.policy", "null")],
            _ when value.Values.Count == 0 || HoconValues.IsNull(value) => [],
            "address" => Replicas(file, name, value)
                .Select(replica => Line($"address.\"{replica.Key}\"", AkkaAddress(file, replica.Key, replica.Value))),
            "http_address" => Replicas(file, name, value)
                .Select(static replica => Line($"http-address.\"{replica.Key}\"", replica.Value)),
            "policy" => [Line("steal.policy", Text(file, name, value))],
            "threshold" => [Line("steal.threshold", Text(file, name, value))],
            "thrifty" => [Line("thrifty", Text(file, name, value))],

            // paxi-bench reads it.
            "benchmark" => [],
            _ => null,
        };

        static string Line(string key, string text) => $"paxi.{key} = {HoconValues.Quote(text)}";
    }

    /// <summary>Sorted, because all nodes need the same order, and it has no meaning in the original.</summary>
    private static SortedDictionary<ReplicaId, string> Replicas(HoconFile file, string name, HoconValue value)
    {
        if (!value.IsObject())
        {
            throw Error(file, name, "must be an object that maps replica IDs to addresses");
        }

        var replicas = new SortedDictionary<ReplicaId, string>();
        foreach (var (key, address) in value.GetObject().Items)
        {
            if (!ReplicaId.TryParse(key, out var id) || id.ToString() != key)
            {
                throw Error(file, key, "is not a replica ID; it must be ZONE.NODE, such as \"1.1\"");
            }

            replicas.Add(id, Text(file, key, address));
        }

        return replicas;
    }

    private static string AkkaAddress(HoconFile file, ReplicaId id, string text)
    {
        // The original has no form for an address with TLS.
        if (text.Split("://") is [ReplicaAddresses.Plain or ReplicaAddresses.Secure, _])
        {
            return text;
        }

        return NodeAddress().Match(text) is { Success: true } match
            ? $"{ReplicaAddresses.Plain}://{PaxiSettings.SystemName}@{match.Groups["place"].Value}"
            : throw Error(file, id.ToString(), $"has the address \"{Printable(text)}\"; it must be tcp://HOST:PORT");
    }

    private static string Text(HoconFile file, string name, HoconValue value) =>
        value.IsString() && value.GetString() is { } text ? text : throw Error(file, name, "must have a single value");

    private static ConfigurationException Error(HoconFile file, string name, string what) =>
        new($"\"{Printable(name)}\" {what} ({file.Locate(name)})");

    private static string Printable(string text) =>
        string.Concat(text.Take(100).Select(static one => char.IsControl(one) ? ' ' : one));

    /// <summary>Every transport of the original becomes TCP.</summary>
    [GeneratedRegex(@"^((tcp|udp|chan)://)?(?<place>([\w.-]+|\[[0-9a-fA-F:.]+\]):[0-9]{1,5})/?\z")]
    private static partial Regex NodeAddress();
}
