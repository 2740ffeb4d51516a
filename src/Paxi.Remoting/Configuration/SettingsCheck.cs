using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Validates a file's section <c>paxi</c> against the reference configuration. Every key must exist there, and its
/// value must have the right type and range.
/// </summary>
internal static class SettingsCheck
{
    /// <summary>
    /// Sections whose keys are not checked here: they are replica IDs, belong to Akka, or are checked by the protocol
    /// or the access rules.
    /// </summary>
    private static readonly string[] OpenSections =
        ["address", "http-address", "etcd-address", "dispatcher", "client.dispatcher", "protocol", "access"];

    /// <summary>The sections that may be set to null. The others need their defaults.</summary>
    private static readonly string[] ReplicaSections = ["address", "http-address", "etcd-address"];

    /// <summary>The sections of a file.</summary>
    private static readonly string[] TopSections = ["paxi", "akka"];

    /// <summary>The only keys of the section <c>akka</c> that are checked here.</summary>
    private static readonly string[] LogLevelKeys = ["loglevel", "stdout-loglevel"];

    /// <exception cref="ConfigurationException">
    /// A key is unknown or invalid. The message gives its name, the allowed values and its location.
    /// </exception>
    public static void Check(HoconFile file)
    {
        if (file.Content.IsEmpty)
        {
            return;
        }

        foreach (var (key, value) in file.Content.Root.GetObject().Items)
        {
            if (!TopSections.Contains(key))
            {
                Throw(file, Unknown("", key, TopSections));
            }

            if (!value.IsObject())
            {
                throw new ConfigurationException($"{key} is a section: write {key} {{ … }} ({file.Locate(key)})");
            }
        }

        CheckSection(file);
        foreach (var key in LogLevelKeys)
        {
            if (file.Content.GetString($"akka.{key}") is { } level && !SettingKind.LogLevel.Accepts(level))
            {
                Throw(file, Error($"akka.{key}", key, level, SettingKind.LogLevel));
            }
        }
    }

    /// <summary>Validates only the section <c>paxi</c>, and ignores the rest of the configuration.</summary>
    /// <inheritdoc cref="Check(HoconFile)"/>
    public static void CheckSection(HoconFile file)
    {
        if (file.Content.HasPath("paxi"))
        {
            var reference = Reference.Whole.GetConfig("paxi").Root.GetObject();
            Throw(file, FindFault(file.Content.GetConfig("paxi").Root.GetObject(), reference, ""));
        }
    }

    /// <summary>
    /// Finds the first key of a section that is unknown or has an invalid value. Returns null if there is none.
    /// </summary>
    /// <param name="written">The section.</param>
    /// <param name="reference">Every key that it may have, with its default.</param>
    /// <param name="prefix">The path of the section relative to <c>paxi</c>, ending with a dot.</param>
    public static SettingFault? FindFault(HoconObject written, HoconObject reference, string prefix)
    {
        foreach (var (key, value) in written.Items)
        {
            var path = prefix + key;
            if (!reference.Items.TryGetValue(key, out var standard))
            {
                return Unknown($"paxi.{prefix}", key, reference.Items.Keys, FindNested(reference, key));
            }

            // PlacementSettings checks the list of rules.
            if (path == "placement" || (ReplicaSections.Contains(path) && HoconValues.IsNull(value)))
            {
                continue;
            }

            // A node file has one URL here, which ReplicaAddresses checks.
            if (path is "http-address" or "etcd-address" && value.IsString())
            {
                continue;
            }

            var isOpen = OpenSections.Contains(path);
            var fault = !isOpen && !standard.IsObject() ? FindFault(path, key, value, standard.GetString())
                : !value.IsObject() && value.Values.Count > 0
                    ? new SettingFault(key, $"paxi.{path} is a section: write {path} {{ … }}")
                : isOpen ? null
                : FindFault(value.GetObject(), standard.GetObject(), path + ".");
            if (fault is not null)
            {
                return fault;
            }
        }

        return null;
    }

    /// <summary>Validates a command-line value by the rules of its setting.</summary>
    /// <param name="path">The key, relative to <c>paxi</c>.</param>
    /// <param name="option">As written on the command line.</param>
    public static void CheckOption(string path, string option, string text)
    {
        var kind = SettingKind.Of(path, path, Reference.Whole.GetConfig("paxi").GetString(path));
        if (!kind.Accepts(text))
        {
            throw new ConfigurationException($"{option} {text}: it must be {kind.MayBe}");
        }
    }

    private static SettingFault? FindFault(string path, string key, HoconValue value, string standard)
    {
        if (path == HomeZones.Key)
        {
            return FindHomesFault(key, value);
        }

        var kind = SettingKind.Of(path, key, standard);
        var text = SettingKind.TextOf(path, value);
        return text is null || !kind.Accepts(text) ? Error($"paxi.{path}", key, text, kind) : null;
    }

    private static SettingFault? FindHomesFault(string key, HoconValue value)
    {
        try
        {
            _ = HomeZones.Parse(value);
            return null;
        }
        catch (ArgumentException fault)
        {
            return new SettingFault(key, fault.Message);
        }
    }

    /// <param name="text">Null if the value is a section or a list.</param>
    private static SettingFault Error(string path, string key, string? text, SettingKind kind)
    {
        var found = text is null ? "is a section or list" : $"= {HoconValues.Excerpt(text)}";
        return new SettingFault(key, $"{path} {found}: it must be {kind.MayBe}");
    }

    /// <summary>Finds a key that was written without its section, such as <c>fz</c> for <c>grid.fz</c>.</summary>
    private static string? FindNested(HoconObject reference, string key) => reference.Items
        .Where(section => section.Value.IsObject() && section.Value.GetObject().Items.ContainsKey(key))
        .ToArray() is [var only] ? $"{only.Key}.{key}" : null;

    private static SettingFault Unknown(string prefix, string key, IEnumerable<string> known, string? nested = null)
    {
        var names = known.ToList();
        var hint = (NearMiss.Find(key, names) ?? nested) is { } near
            ? $"; did you mean {near}?"
            : $"; the known settings are {string.Join(", ", names)}";
        return new SettingFault(key, $"{prefix}{HoconValues.Excerpt(key)} is not a known setting{hint}");
    }

    private static void Throw(HoconFile file, SettingFault? fault)
    {
        if (fault is not null)
        {
            throw new ConfigurationException($"{fault.Message} ({file.Locate(fault.Key)})");
        }
    }
}

/// <summary>What is wrong with a setting.</summary>
/// <param name="Key">The last segment of its name, by which a file is searched for it.</param>
/// <param name="Message">The line to show.</param>
internal sealed record SettingFault(string Key, string Message);
