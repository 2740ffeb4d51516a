using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Paxi.Actors.Configuration;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Export;

/// <summary>
/// Reads an <see cref="ExportFile"/> in one pass. It may end with padding to a multiple of 512 bytes and a SHA-256, as
/// from <c>etcdctl snapshot save</c>. Invalid content throws an <see cref="InvalidDataException"/>.
/// </summary>
internal sealed class ExportReader(Stream source)
{
    private const string BrokenName = "the name of a field has half of a surrogate pair";

    /// <summary>Far fewer IDs of etcd than of wpaxos seem to contain a time to live below this.</summary>
    private static readonly TimeSpan s_plausibleTimeToLive = TimeSpan.FromDays(366);

    /// <summary>The last two are in files that are converted from etcd's JSON. An import sets them anew.</summary>
    private static readonly string[] s_keyFields =
    [
        "key", "key_base64", "value", "value_base64", "lease", "ttl", ExportFile.CreateRevision, "mod_revision",
        "version",
    ];

    /// <summary>The time to live of each lease that has been read.</summary>
    private readonly Dictionary<long, TimeSpan> _leases = [];

    private ExportSummary _summary = new(0, 0, 0);
    private BackupOrigin? _origin;
    private BackupLimits? _limits;
    private bool _hasWholeTransactions;
    private bool _isOneInstant;

    /// <summary>Whether the error says that the file does not begin like an export.</summary>
    public static bool IsUnknownFormat(Exception problem) => problem.InnerException is NoHeaderException;

    /// <summary>Validates the whole file without keeping its keys.</summary>
    public ExportSummary Check() => Check(inspect: null);

    /// <param name="inspect">Sees each key.</param>
    public ExportSummary Check(Action<ExportedKey>? inspect)
    {
        foreach (var entry in Entries())
        {
            inspect?.Invoke(entry);
        }

        return _summary with
        {
            Origin = _origin,
            Limits = _limits,
            HasWholeTransactions = _hasWholeTransactions,
            IsOneInstant = _isOneInstant,
        };
    }

    /// <summary>The checksum is verified after the last key.</summary>
    public IEnumerable<ExportedKey> Entries()
    {
        if (source.CanSeek)
        {
            source.Position = 0;
        }

        using var lines = new ExportLines(source);
        var (revision, isSealed) = Parse(lines, ReadHeader, isHeader: true);
        var (keys, leased, withoutTimeToLive) = (0L, 0L, 0L);
        while (Parse(lines, line => ReadEntry(line, keys, revision, isSealed), isHeader: false) is { } entry)
        {
            (keys, leased) = (keys + 1, leased + (entry.IsLeased ? 1 : 0));
            withoutTimeToLive += entry.LacksTimeToLive ? 1 : 0;
            yield return entry;
        }

        _summary = new ExportSummary(revision, keys, leased)
        {
            HasChecksum = lines.CheckRest(isSealed),
            WithoutTimeToLive = withoutTimeToLive,
        };
    }

    /// <param name="read">Throws a <see cref="FormatException"/> with the cause.</param>
    private static T Parse<T>(ExportLines lines, Func<JsonElement, T> read, bool isHeader)
    {
        var text = lines.Next();
        if (text.IsEmpty)
        {
            throw new InvalidDataException(
                isHeader ? "it is empty" : "it is truncated: the line with \"end\" is missing after line "
                    + $"{lines.Number}");
        }

        try
        {
            if (isHeader && !TextFile.IsUtf8(text.Span))
            {
                throw new NoHeaderException($"{TextFile.NotText}, or decompress it if its format is not gzip");
            }

            using var line = JsonDocument.Parse(text);
            return !Utf8.IsValid(text.Span) ? throw new FormatException("the text is not UTF-8; save the file as UTF-8")
                : line.RootElement.ValueKind == JsonValueKind.Object ? read(line.RootElement)
                : throw new FormatException($"it is {KindOf(line.RootElement)}; each line must be a JSON object");
        }
        catch (JsonException fault) when (lines.IsUnterminated && !isHeader)
        {
            throw new InvalidDataException($"it is truncated or damaged in line {lines.Number}, its last", fault);
        }
        catch (JsonException fault)
        {
            var cause = fault.LineNumber > 0 || fault.BytePositionInLine >= text.Span.TrimEnd("\r\n"u8).Length
                ? "its JSON is incomplete; each object must be on one line, as jq -c writes it"
                : $"it is not JSON at byte {fault.BytePositionInLine + 1}";
            var problem = isHeader ? new NoHeaderException(cause) : new FormatException(cause, fault);
            throw new InvalidDataException($"line {lines.Number}: {problem.Message}", problem);
        }
        catch (FormatException fault)
        {
            throw new InvalidDataException($"line {lines.Number}: {fault.Message}", fault);
        }
    }

    private static (long Revision, bool IsSealed) ReadHeader(JsonElement line)
    {
        if (Find(line, "paxi_export") is null)
        {
            throw Find(line, "header") is null
                ? new NoHeaderException("it is not a header")
                : new FormatException(
                    "it is the JSON output of etcdctl, not an export of Paxi; copy the keys with etcdctl make-mirror");
        }

        var format = Number(line, "paxi_export");
        return format == ExportFile.Format
            ? (Number(line, "revision"), Find(line, "checksum") is not null)
            : throw new FormatException($"it has format {format}, and this version reads {ExportFile.Format}");
    }

    private static BackupOrigin ReadOrigin(JsonElement origin) =>
        origin.ValueKind != JsonValueKind.Object
            ? throw new FormatException($"\"origin\" is {KindOf(origin)}; it must be an object")
        : Number(origin, "format") is var format and not BackupOrigin.Format
            ? throw new FormatException($"\"origin\" has format {format}, and this version reads {BackupOrigin.Format}")
        : new(Number(origin, "time"), Number(origin, "revision"), Number(origin, "fence"),
            Find(origin, "placement")?.Clone(), Find(origin, "cluster") is null ? null : Text(origin, "cluster"));

    /// <summary>The limits are only advice, so an unknown format is ignored instead of failing a restore.</summary>
    private static BackupLimits? ReadLimits(JsonElement limits)
    {
        if (limits.ValueKind != JsonValueKind.Object || Optional("format") != BackupLimits.Format)
        {
            return null;
        }

        return new(
            Optional(BackupLimits.QuotaField), Optional(BackupLimits.HistoryField),
            Optional(BackupLimits.VersionsField), Optional(BackupLimits.OldVersionsField));

        long? Optional(string name) => Find(limits, name) is null ? null : Number(limits, name);
    }

    /// <returns>Null for the last line.</returns>
    private ExportedKey? ReadEntry(JsonElement line, long keysRead, long revision, bool isSealed)
    {
        if ((Find(line, "key") ?? Find(line, "key_base64")) is null && Find(line, "end") is not null)
        {
            _origin = Find(line, "origin") is { } origin ? ReadOrigin(origin) : null;
            _limits = Find(line, BackupLimits.Field) is { } limits ? ReadLimits(limits) : null;
            _hasWholeTransactions = Find(line, ExportFile.WholeTransactions)?.ValueKind == JsonValueKind.True;
            _isOneInstant = Find(line, ExportFile.OneInstant)?.ValueKind == JsonValueKind.True;
            return Number(line, "count") is var count && count == keysRead
                ? null
                : throw new FormatException($"\"count\" is {count}, but the number of keys in the file is {keysRead}");
        }

        var (key, value) = (Bytes(line, "key", "key_base64"), Bytes(line, "value", "value_base64"));
        CheckFields(line);
        if (key.Length is 0 or > KeyValueStore.MaxLargeKeyBytes)
        {
            throw new FormatException(
                $"a key has 1 to {KeyValueStore.MaxLargeKeyBytes} bytes, and this one has {key.Length}");
        }

        if (value.Length > KeyValueStore.MaxLargeValueBytes)
        {
            throw new FormatException(
                $"a value has at most {KeyValueStore.MaxLargeValueBytes} bytes, and this one has {value.Length}");
        }

        var created = ReadCreateRevision(line);
        var entry = new ExportedKey(KeyEncoding.GetString(key), value)
        {
            CreateRevision = created,
            LacksOrder = revision == 0 && created == 0,
        };
        var (id, timeToLive) = (ReadLeaseId(line), ReadTimeToLive(line));
        if (id == 0)
        {
            return timeToLive is { } own
                ? entry with { Lease = SavedLease.Implied(key, own), HasImpliedLease = true }
                : entry;
        }

        var lease = new SavedLease(id, timeToLive ?? (revision == 0 ? TimeToLiveInId(line, isSealed) : TimeSpan.Zero));
        CheckLease(line, lease);
        return entry with { Lease = lease };
    }

    /// <summary>A field that is not read may be meant as a TTL or as the value, so it is an error.</summary>
    private static void CheckFields(JsonElement line)
    {
        Span<bool> isSeen = stackalloc bool[s_keyFields.Length];
        foreach (var field in line.EnumerateObject().Where(static one => one.Value.ValueKind != JsonValueKind.Null))
        {
            var name = NameOf(field);
            var index = Array.IndexOf(s_keyFields, name);
            if (index < 0)
            {
                throw new FormatException($"the field {ValueText.Show(Encoding.UTF8.GetBytes(name), 80)} is unknown; "
                    + "remove it, or rename it to key, value, ttl or lease");
            }

            if (isSeen[index])
            {
                throw new FormatException($"\"{name}\" occurs twice; remove one of them");
            }

            isSeen[index] = true;
        }
    }

    private static string NameOf(JsonProperty field)
    {
        try
        {
            return field.Name;
        }
        catch (InvalidOperationException fault)
        {
            throw new FormatException(BrokenName, fault);
        }
    }

    private void CheckLease(JsonElement line, SavedLease lease)
    {
        if (!_leases.TryAdd(lease.Id, lease.TimeToLive) && _leases[lease.Id] != lease.TimeToLive)
        {
            var id = ValueText.Show(Encoding.UTF8.GetBytes(Require(line, "lease").ToString()), 80);
            throw new FormatException($"the lease {id} has another \"ttl\" in an earlier line, but its keys expire "
                + "together; remove \"lease\" to give each key its own TTL");
        }
    }

    /// <summary>The JSON of etcd's gateway has its numbers in quotes.</summary>
    private static long ReadCreateRevision(JsonElement line)
    {
        if (Find(line, ExportFile.CreateRevision) is not { } field)
        {
            return 0;
        }

        return field.ValueKind == JsonValueKind.String && long.TryParse(
            Text(line, ExportFile.CreateRevision), NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            ? revision
            : Number(line, ExportFile.CreateRevision);
    }

    /// <summary>Files that are converted from etcd's JSON have null, 0 or an empty string for no lease.</summary>
    private static long ReadLeaseId(JsonElement line) => Find(line, "lease") switch
    {
        null => 0,
        { ValueKind: JsonValueKind.Number } number => ParseLeaseId(number),
        _ => ParseLeaseId(Text(line, "lease")),
    };

    private static TimeSpan? ReadTimeToLive(JsonElement line)
    {
        if (Find(line, "ttl") is null)
        {
            return null;
        }

        var (seconds, max) = (Number(line, "ttl"), (long)StoreLimits.MaxTimeToLive.TotalSeconds);
        if (seconds < 1 || seconds > max)
        {
            throw new FormatException($"\"ttl\" must be from 1 to {max} seconds; a permanent key has no \"ttl\"");
        }

        return TimeSpan.FromSeconds(seconds);
    }

    /// <summary>Earlier files of wpaxos have the time to live only in the ID. Zero if it is not such an ID.</summary>
    /// <param name="isSealed">Whether it is a backup, which was not converted from another store.</param>
    private static TimeSpan TimeToLiveInId(JsonElement line, bool isSealed)
    {
        if (Require(line, "lease").ValueKind != JsonValueKind.String
            || !long.TryParse(Text(line, "lease"), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var id))
        {
            return TimeSpan.Zero;
        }

        var timeToLive = KeyLeases.TimeToLiveOf(id);
        return isSealed || timeToLive <= s_plausibleTimeToLive ? timeToLive : TimeSpan.Zero;
    }

    private static long ParseLeaseId(JsonElement number)
    {
        if (number.TryGetInt64(out var id))
        {
            return id;
        }

        return number.TryGetDouble(out var rounded) && rounded == 0 ? 0 : SavedLease.IdFor(number.GetRawText());
    }

    private static long ParseLeaseId(string text)
    {
        if (!text.AsSpan().ContainsAnyExcept('0'))
        {
            return 0;
        }

        var isHexadecimal = long.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var id);
        return isHexadecimal ? id : SavedLease.IdFor(text);
    }

    private static byte[] Bytes(JsonElement line, string textName, string base64Name)
    {
        if (Find(line, base64Name) is null)
        {
            return Encoding.UTF8.GetBytes(Text(line, textName));
        }

        var bytes = Base64(line, base64Name);
        return Find(line, textName) is null || bytes.SequenceEqual(Encoding.UTF8.GetBytes(Text(line, textName)))
            ? bytes
            : throw new FormatException($"\"{textName}\" and \"{base64Name}\" differ; remove one of them");
    }

    private static byte[] Base64(JsonElement line, string name)
    {
        var text = Text(line, name);
        try
        {
            return Convert.FromBase64String(text);
        }
        catch (FormatException fault)
        {
            throw new FormatException($"\"{name}\" is not Base64 with the standard alphabet and padding", fault);
        }
    }

    /// <summary>A field that is null counts as missing.</summary>
    private static JsonElement? Find(JsonElement line, string name)
    {
        try
        {
            return line.TryGetProperty(name, out var field) && field.ValueKind != JsonValueKind.Null ? field : null;
        }
        catch (InvalidOperationException fault)
        {
            throw new FormatException(BrokenName, fault);
        }
    }

    private static JsonElement Require(JsonElement line, string name) =>
        Find(line, name) ?? throw new FormatException($"\"{name}\" is missing or null");

    private static string Text(JsonElement line, string name)
    {
        var field = Require(line, name);
        try
        {
            return field.ValueKind == JsonValueKind.String
                ? field.GetString()!
                : throw new FormatException($"\"{name}\" is {KindOf(field)}; it must be a string in quotes");
        }
        catch (InvalidOperationException fault)
        {
            throw new FormatException($"\"{name}\" has half of a surrogate pair, which UTF-8 cannot hold", fault);
        }
    }

    private static long Number(JsonElement line, string name) => Require(line, name) switch
    {
        { ValueKind: not JsonValueKind.Number } field =>
            throw new FormatException($"\"{name}\" is {KindOf(field)}; it must be a number"),
        var field => field.TryGetDecimal(out var number) && decimal.IsInteger(number)
            && number is >= 0 and <= long.MaxValue
            ? (long)number
            : throw new FormatException($"\"{name}\" must be a whole number from 0"),
    };

    private static string KindOf(JsonElement field) => field.ValueKind switch
    {
        JsonValueKind.Object => "an object",
        JsonValueKind.Array => "an array",
        JsonValueKind.String => "a string",
        JsonValueKind.Number => "a number",
        _ => field.GetRawText(),
    };

    private sealed class NoHeaderException(string cause)
        : FormatException(cause + """; an export begins with a line such as {"paxi_export":1,"revision":7}""");
}
