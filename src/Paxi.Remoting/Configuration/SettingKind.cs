using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;
using Paxi.Actors.Quorums;
using Paxi.Actors.Store;

namespace Paxi.Actors.Configuration;

/// <summary>The type and range of a setting's value. The type is inferred from the setting's default.</summary>
internal sealed partial class SettingKind
{
    private readonly Func<string, bool> _accepts;
    private readonly Func<string, string>? _shortest;

    private SettingKind(string may, Func<string, bool> accepts, Func<string, string>? shortest = null) =>
        (MayBe, _accepts, _shortest) = (may, accepts, shortest);

    /// <summary>
    /// The text that a HOCON null is read as. The parser does not distinguish it from the string "null".
    /// </summary>
    public const string Null = "null";

    public const string QuotaKey = "store.quota";

    /// <summary>The value of <see cref="QuotaKey"/> that derives the quota from the available memory.</summary>
    public const string Auto = "auto";

    /// <summary>Akka's log levels. Akka itself would silently accept any other word.</summary>
    public static SettingKind LogLevel { get; } = OneOf(
        ["DEBUG", "INFO", "WARNING", "ERROR", "OFF"], StringComparer.OrdinalIgnoreCase);

    /// <summary>A description of the allowed values, to follow "it must be" in a message.</summary>
    public string MayBe { get; }

    public bool Accepts(string text) => _accepts(text);

    /// <summary>
    /// Normalizes an accepted text to a form that every release accepts, such as <c>2s</c> for <c>2 seconds</c>.
    /// </summary>
    public string Shortest(string text) => _shortest?.Invoke(text) ?? text;

    /// <summary>The value of a setting as text. Null for a section or a list where none is allowed.</summary>
    public static string? TextOf(string path, HoconValue value) => value.IsString() ? value.GetString() ?? Null
        : path is PreferredZonesSetting.Key or IdSettings.JoinWithKey or StartSettings.InitialVotersKey
            ? PreferredZonesSetting.TextOfList(value)
        : path == HomeZones.Key ? HomeZones.Parse(value).ToString()
        : null;

    /// <summary>Reads a size from 1 byte to 1 PiB.</summary>
    public static bool TryQuota(string text, out long bytes)
    {
        bytes = SizeOf(text) is >= 1 and <= 1L << 50 and var size ? (long)size! : 0;
        return bytes > 0;
    }

    /// <param name="name">The key's last segment: one that ends in <c>bytes</c> is a size.</param>
    /// <param name="path">The key, relative to <c>paxi</c>.</param>
    /// <param name="standard">The default's text.</param>
    public static SettingKind Of(string path, string name, string standard)
    {
        if (Words.TryGetValue(path, out var words))
        {
            return OneOf(words, StringComparer.Ordinal);
        }

        if (path == ClusterIdSetting.Key)
        {
            return new SettingKind(ClusterIdSetting.MayBe, ClusterIdSetting.Accepts);
        }

        if (path == PreferredZonesSetting.Key)
        {
            return new SettingKind(PreferredZonesSetting.MayBe, PreferredZonesSetting.Accepts);
        }

        if (path == IdSettings.IdKey)
        {
            return new("ZONE.NODE, such as \"1.1\"", static text => IdSettings.Parse(text) is { Length: <= 1 });
        }

        if (path == IdSettings.JoinWithKey)
        {
            return new("a list of IDs, such as [\"4.1\", \"4.2\"]", static text => IdSettings.Parse(text) is not null);
        }

        if (path == StartSettings.InitialVotersKey)
        {
            return new(StartSettings.InitialVotersMayBe, StartSettings.AcceptsInitialVoters);
        }

        if (path == "steal.policy")
        {
            // The protocols have the list of policies, and check the name before a replica starts. One is named null.
            return new SettingKind("a string", static text => text.Length > 0);
        }

        if (path == QuotaKey)
        {
            return new("auto, or a size such as 512m or 20g", text => text == Auto || TryQuota(text, out _));
        }

        if (path == "grid.fz")
        {
            var number = Number(0, VoteSet.MaxMembers - 1);
            return new($"auto, or {number.MayBe}", text => text == Auto || number.Accepts(text));
        }

        if (path == "store.reclaim-history")
        {
            return new("a size from 1 byte to 1024g, such as 4g",
                static text => SizeOf(text) is >= 1 and <= 1L << 40, ShortSize);
        }

        if (path.StartsWith("tls.", StringComparison.Ordinal))
        {
            // Any text is accepted, so that no password ever appears in an error message.
            return new SettingKind("a string", static _ => true);
        }

        if (standard is "on" or "off")
        {
            return new SettingKind("on or off", text => text is "on" or "off" or "true" or "false");
        }

        if (name.EndsWith("bytes", StringComparison.Ordinal))
        {
            return MayBeZero.Contains(path) ? BytesOrZero : Bytes;
        }

        if (DurationForm().IsMatch(standard))
        {
            return MayBeZero.Contains(path) ? DurationOrZero : Duration;
        }

        if (long.TryParse(standard, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _))
        {
            return Numbers.TryGetValue(path, out var range) ? Number(range.Min, range.Max) : Number(1, int.MaxValue);
        }

        return double.TryParse(standard, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out _)
            ? Fraction
            : new SettingKind("a string", text => text.Length > 0 && text != Null);
    }

    private static SettingKind OneOf(string[] words, StringComparer comparer) =>
        new(string.Join(", ", words[..^1]) + " or " + words[^1], text => words.Contains(text, comparer));

    private static SettingKind Number(long min, long max) => new(
        max == int.MaxValue ? $"a whole number of at least {min}" : $"a whole number from {min} to {max}",
        text => long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number >= min && number <= max);

    private static readonly SettingKind Fraction = new("a number from 0 to 1000000, such as 3 or 0.6", text =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            && number is >= 0 and <= 1e6);

    /// <summary>Timers of Akka take whole milliseconds.</summary>
    private static readonly SettingKind Duration = new(
        "a duration from 1ms to 1h, such as 250ms or 2s",
        static text => TimeOf(text) is >= 1 and <= 3_600_000, ShortTime);

    private static readonly SettingKind DurationOrZero = new(
        "0, or a duration from 1ms to 1h, such as 250ms or 2s",
        static text => text == "0" || TimeOf(text) is 0 or (>= 1 and <= 3_600_000),
        ShortTime);

    private static readonly SettingKind Bytes = new(
        "a size from 1 byte to 1g, such as 65536, 256k or 1m",
        static text => SizeOf(text) is >= 1 and <= 1 << 30,
        ShortSize);

    private static readonly SettingKind BytesOrZero = new(
        "a size from 0 to 1g, such as 65536, 256k or 1m",
        static text => SizeOf(text) is >= 0 and <= 1 << 30, ShortSize);

    /// <summary>The durations and sizes that may be zero.</summary>
    private static readonly string[] MayBeZero =
    [
        "lease.duration", "batch.pace", "snapshot.retain-bytes", "snapshot.verify-interval",
        "state-machine.compare-interval", "store.reclaim-bytes", "sessions.retire-bytes",
    ];

    /// <summary>Keys whose value is one of a few words.</summary>
    private static readonly Dictionary<string, string[]> Words = new(StringComparer.Ordinal)
    {
        ["journal"] = ["disk", "memory"],
        ["read"] = ["log", "leader", "quorum", "any"],
        ["store.revisions"] = ["on-use", "on", "off"],
        ["epochs.changes"] = ["auto", "off", "local", "on"],
    };

    /// <summary>The ranges of the integer settings that do not simply accept any positive int.</summary>
    private static readonly Dictionary<string, (long Min, long Max)> Numbers = new(StringComparer.Ordinal)
    {
        ["quorum.q1"] = (0, VoteSet.MaxMembers),
        ["quorum.q2"] = (0, VoteSet.MaxMembers),
        ["grid.fn"] = (-1, VoteSet.MaxMembers - 1),
        ["groups"] = (0, 64),
        ["etcd-max-txn-ops"] = (1, StoreLimits.ExtendedParts),
        ["group-size"] = (0, VoteSet.MaxMembers),
        ["lease.max-drift"] = (0, 500_000),
        ["store.revision-floor"] = (0, 1L << 58),
        ["sessions.per-key"] = (0, 1024),
        ["snapshot.retain-slots"] = (0, int.MaxValue),
    };

    /// <summary>Parses a duration into milliseconds; null if the text is invalid.</summary>
    public static double? TimeOf(string text) => DurationForm().Match(text) is { Success: true } match
        ? double.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            * Milliseconds(ShortUnit(match.Groups[2].Value))
        : null;

    /// <summary>Parses a size into bytes; null if the text is invalid.</summary>
    public static double? SizeOf(string text) =>
        SizeForm().Match(text) is { Success: true, Groups: [_, var number, var unit] }
            ? Math.Round(double.Parse(number.ValueSpan, CultureInfo.InvariantCulture) * Factor(unit.Value))
            : null;

    private static string ShortTime(string text) =>
        DurationForm().Match(text) is { Success: true, Groups: [_, var number, { Length: > 2 } unit] }
            ? number.Value + ShortUnit(unit.Value)
            : text;

    private static string ShortUnit(string unit) =>
        unit == "ms" || unit.StartsWith("milli", StringComparison.Ordinal) ? "ms" : unit[..1];

    private static string ShortSize(string text) =>
        SizeForm().Match(text) is { Success: true, Groups: [_, var number, var unit] }
        && (unit.Length > 1 || number.ValueSpan.Contains('.'))
            ? string.Create(CultureInfo.InvariantCulture, $"{SizeOf(text):0}")
            : text;

    private static double Milliseconds(string unit) => unit switch
    {
        "ms" => 1,
        "s" => 1000,
        "m" => 60_000,
        _ => 3_600_000,
    };

    private static double Factor(string unit) => unit switch
    {
        "" or "b" or "B" or "byte" or "bytes" => 1,
        "kB" => 1e3,
        "MB" => 1e6,
        "GB" => 1e9,
        "k" or "K" or "Ki" or "KiB" => 1 << 10,
        "m" or "M" or "Mi" or "MiB" => 1 << 20,
        _ => 1 << 30,
    };

    [GeneratedRegex(
        @"^([0-9]{1,9}(?:\.[0-9]{1,6})?) ?(ms|millis|milliseconds?|s|seconds?|m|minutes?|h|hours?)$",
        RegexOptions.CultureInvariant)]
    private static partial Regex DurationForm();

    /// <summary>A fraction needs a unit that is larger than a byte.</summary>
    [GeneratedRegex(
        @"^([0-9]{1,16}(?:\.[0-9]{1,6}(?= ?[kmgKMG]))?) ?(b|B|bytes?|[kmg]|[KMG](?:iB?)?|[kMG]B)?$",
        RegexOptions.CultureInvariant)]
    private static partial Regex SizeForm();
}
