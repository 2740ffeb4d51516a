using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A protocol's own settings: the section <c>paxi.protocol.NAME</c>. They are invisible to other protocols, and to
/// their journals and fingerprints. A key's type follows from its default: <c>on</c> or <c>off</c>, a duration such as
/// <c>50ms</c>, a number, or text. A key whose name ends in <c>bytes</c> takes a size.
/// </summary>
public sealed class ProtocolSettings
{
    private readonly Config _defaults;

    /// <param name="name">The protocol's name.</param>
    /// <param name="defaults">
    /// HOCON with every key, its default, and a comment above it that describes it; empty if there are no settings.
    /// </param>
    public ProtocolSettings(string name, string defaults)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        (Name, _defaults) =
            (name, string.IsNullOrWhiteSpace(defaults) ? Config.Empty : ConfigurationFactory.ParseString(defaults));
    }

    public string Name { get; }

    /// <summary>Keys that must be equal on all replicas, which compare them at every contact.</summary>
    public IReadOnlyList<string> Agreed { get; init; } = [];

    /// <summary>
    /// Keys that the stored data depends on. They must also be equal on all replicas, and a journal opens only with the
    /// values that it was written with.
    /// </summary>
    public IReadOnlyList<string> Durable { get; init; } = [];

    /// <summary>
    /// Keys that, unlike the others, may be <c>0</c>, <c>0ms</c> or <c>null</c>. The protocol validates those values
    /// itself.
    /// </summary>
    public IReadOnlyList<string> MayBeNothing { get; init; } = [];

    /// <summary>For each key that the simulator may vary, the values from which it samples.</summary>
    public IReadOnlyList<KeyValuePair<string, IReadOnlyList<string>>> Sampled { get; init; } = [];

    /// <summary>The cluster's settings for this protocol, with the defaults as fallback.</summary>
    /// <param name="paxi">The section <c>paxi</c>.</param>
    public Config In(Config paxi)
    {
        ArgumentNullException.ThrowIfNull(paxi);
        return ConfiguredSection(paxi) is { } written ? written.WithFallback(_defaults) : _defaults;
    }

    /// <summary>
    /// Returns the whole section <c>paxi</c> with these defaults, so that errors can name the full path of a key.
    /// </summary>
    public Config WithDefaults(Config paxi)
    {
        ArgumentNullException.ThrowIfNull(paxi);
        return paxi.WithFallback(_defaults.Root.AtKey(Name).Root.AtKey("protocol"));
    }

    /// <summary>The path of a key in the section <c>paxi</c>.</summary>
    public string PathOf(string key) => $"protocol.{Name}.{key}";

    /// <exception cref="ArgumentException">
    /// A key is unknown or has an invalid value. The message is one line for the user.
    /// </exception>
    internal void Check(Config paxi)
    {
        if (ConfiguredSection(paxi)?.Root.GetObject() is not { Items.Count: > 0 } written)
        {
            return;
        }

        var rest = new HoconObject();
        foreach (var (key, value) in written.Items)
        {
            if (!(MayBeNothing.Contains(key) && value.IsString() && value.GetString() is null or "0" or "0ms" or "0s"))
            {
                rest.Items.Add(key, value);
            }
        }

        var fault = _defaults.IsEmpty
            ? $"paxi.{PathOf(written.Items.Keys.First())} is not a known setting; {Name} has no settings of its own"
            : SettingsCheck.FindFault(rest, _defaults.Root.GetObject(), PathOf(""))?.Message;
        if (fault is not null)
        {
            throw new ArgumentException(fault);
        }
    }

    /// <summary>
    /// The keys whose values differ from the defaults. Defaults are omitted so that adding a key does not invalidate
    /// existing journals and fingerprints.
    /// </summary>
    internal IEnumerable<KeyValuePair<string, string>> Changed(IEnumerable<string> keys, Config paxi)
    {
        var settings = In(paxi);
        foreach (var key in keys)
        {
            var (value, defaultValue) = (settings.GetString(key), _defaults.GetString(key));
            if (value != defaultValue)
            {
                yield return new(PathOf(key), value.Replace(' ', '_'));
            }
        }
    }

    private Config? ConfiguredSection(Config paxi)
    {
        var path = $"protocol.{Name}";
        return paxi.HasPath(path) && paxi.GetValue(path).IsObject() ? paxi.GetConfig(path) : null;
    }
}
