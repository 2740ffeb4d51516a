using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The settings that a protocol brings along: the section <c>paxi.protocol.NAME</c>. No other protocol sees them, nor do its journals and contacts. What a key takes follows from the form of its default: <c>on</c>
/// or <c>off</c>, a time as <c>50ms</c>, a number, a text; a key whose name ends in <c>bytes</c> takes a size.
/// </summary>
public sealed class ProtocolSettings
{
    private readonly Config _defaults;

    /// <param name="name">The protocol's name.</param>
    /// <param name="defaults">HOCON: every key with its default, and above it, in a comment, what it is for; empty for none.</param>
    public ProtocolSettings(string name, string defaults)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        (Name, _defaults) = (name, string.IsNullOrWhiteSpace(defaults) ? Config.Empty : ConfigurationFactory.ParseString(defaults));
    }

    public string Name { get; }

    /// <summary>Keys that all replicas must have alike: they compare them at every contact.</summary>
    public IReadOnlyList<string> Agreed { get; init; } = [];

    /// <summary>Keys that the stored data depends on: they must be alike too, and a journal opens with the values only that it was written with.</summary>
    public IReadOnlyList<string> Durable { get; init; } = [];

    /// <summary>Keys that may be <c>0</c>, <c>0ms</c> or <c>null</c>, as others may not; the protocol's reader judges those.</summary>
    public IReadOnlyList<string> MayBeNothing { get; init; } = [];

    /// <summary>For each key that the simulator may vary, the values from which it draws.</summary>
    public IReadOnlyList<KeyValuePair<string, IReadOnlyList<string>>> Drawn { get; init; } = [];

    /// <summary>The settings of a deployment, with the defaults behind.</summary>
    /// <param name="paxi">The section <c>paxi</c>.</param>
    public Config In(Config paxi)
    {
        ArgumentNullException.ThrowIfNull(paxi);
        return Written(paxi) is { } written ? written.WithFallback(_defaults) : _defaults;
    }

    /// <summary>The section <c>paxi</c> with these defaults behind: for readers that name the whole path in an error.</summary>
    public Config WithDefaults(Config paxi)
    {
        ArgumentNullException.ThrowIfNull(paxi);
        return paxi.WithFallback(_defaults.Root.AtKey(Name).Root.AtKey("protocol"));
    }

    /// <summary>The path of a key in the section <c>paxi</c>.</summary>
    public string PathOf(string key) => $"protocol.{Name}.{key}";

    /// <exception cref="ArgumentException">A key is unknown, or its value is none that it may have: the one line to show.</exception>
    internal void Check(Config paxi)
    {
        if (Written(paxi)?.Root.GetObject() is not { Items.Count: > 0 } written)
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

        var fault = _defaults.IsEmpty ? $"paxi.{PathOf(written.Items.Keys.First())} is no known key; {Name} has no settings of its own"
            : SettingsCheck.FindFault(rest, _defaults.Root.GetObject(), PathOf(""))?.Message;
        if (fault is not null)
        {
            throw new ArgumentException(fault);
        }
    }

    /// <summary>
    /// Those of the keys whose values are not the defaults. What was written or said before a key was there is the same as with its default.
    /// </summary>
    internal IEnumerable<KeyValuePair<string, string>> Changed(IEnumerable<string> keys, Config paxi)
    {
        var settings = In(paxi);
        foreach (var key in keys)
        {
            var (value, standard) = (settings.GetString(key), _defaults.GetString(key));
            if (value != standard)
            {
                yield return new(PathOf(key), value.Replace(' ', '_'));
            }
        }
    }

    private Config? Written(Config paxi)
    {
        var path = $"protocol.{Name}";
        return paxi.HasPath(path) && paxi.GetValue(path).IsObject() ? paxi.GetConfig(path) : null;
    }
}
