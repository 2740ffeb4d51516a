using System.Globalization;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.VersionedApi;

/// <summary>Transactions in JSON. An unknown property is an error, because it may be a misspelled condition.</summary>
internal static class TransactionJson
{
    public const string AmountRule = "amount must be a signed 64-bit integer, such as 1 or -5";

    private static readonly JsonDocumentOptions Options = new() { AllowDuplicateProperties = false };

    /// <returns>A transaction whose conditions on locks still need <see cref="LockConditions.ResolveAsync"/>.</returns>
    /// <exception cref="ApiException">The body is not a transaction.</exception>
    public static Conditional Parse(byte[] body, Func<string, string> checkKey)
    {
        var place = "the body";
        var start = body.AsSpan().StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0;
        try
        {
            using var document = JsonDocument.Parse(body.AsMemory(start), Options);
            var root = RequireOnly(document.RootElement, "if", "then", "else");
            var parsed = new Conditional(
                Items(root, "if", ConditionOf), Items(root, "then", OperationOf), Items(root, "else", OperationOf));
            return parsed is { When: [], Then: [], Else: [] } ? throw new FormatException("it is empty") : parsed;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException or FormatException)
        {
            throw ApiException.Invalid($"{place} of the transaction is invalid: {fault.Message}");
        }

        List<T> Items<T>(JsonElement root, string name, Func<JsonElement, string, T> parse)
        {
            List<T> items = [];
            if (TryGet(root, name, out var array))
            {
                place = $"'{name}'";
                foreach (var item in array.EnumerateArray())
                {
                    place = $"{name}[{items.Count}]";
                    items.Add(parse(item, checkKey(KeyOf(item))));
                }
            }

            return items;
        }
    }

    public static void Write(Utf8JsonWriter json, ConditionalResult result)
    {
        json.WriteBoolean("succeeded", result.Succeeded);
        json.WriteStartArray("results");
        foreach (var one in result.Results)
        {
            json.WriteStartObject();
            if (one is ScanResult { Entries: [var entry] })
            {
                EntryJson.Write(json, entry);
            }
            else if (one is PutResult or AddResult or DeleteResult { Deleted: > 0 })
            {
                json.WriteNumber("revision", one.Revision);
            }

            if (one is AddResult sum)
            {
                Write(json, sum);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>The sum is text, like any value. Many JSON parsers would round a number above 2^53.</summary>
    public static void Write(Utf8JsonWriter json, AddResult sum) =>
        json.WriteString(EntryJson.Text, sum.Value.ToString(CultureInfo.InvariantCulture));

    private static Condition ConditionOf(JsonElement item, string key)
    {
        if (TryGet(item, "lock", out _))
        {
            return LockConditions.Unresolved(key, FenceOf(RequireOnly(item, "lock", "fence")));
        }

        RequireOnly(item, "key", "revision", "exists", EntryJson.Text, EntryJson.Binary);
        var comparisons = item.EnumerateObject()
            .Count(static property => !property.NameEquals("key") && property.Value.ValueKind != JsonValueKind.Null);
        if (comparisons != 1)
        {
            throw new FormatException("it needs exactly one of revision, exists, value and value_base64");
        }

        if (TryGet(item, "exists", out var exists))
        {
            return exists.GetBoolean() ? Condition.Present(key) : Condition.Absent(key);
        }

        return TryGet(item, "revision", out var revision)
            ? Condition.ModifiedAt(key, RevisionOf(revision))
            : Condition.Holds(key, ValueOf(item));
    }

    private static StoreOperation OperationOf(JsonElement item, string key)
    {
        var name = TryGet(item, "op", out var op) ? op.GetString() : null;
        StoreOperation operation = name switch
        {
            "get" => new Scan(KeyRange.Of(key)),
            "delete" => new DeleteRange(KeyRange.Of(key)),
            "put" => new Put(key, ValueOf(item))
            {
                TimeToLive = ApiRequest.TimeToLive(TryGet(item, "ttl", out var ttl) ? ttl.ToString() : null),
            },
            "add" => new Add(key, TryGet(item, "amount", out var amount) ? AmountOf(amount) : 1),
            _ => throw new FormatException("op must be get, put, add or delete"),
        };
        RequireOnly(item, operation switch
        {
            Put => ["op", "key", EntryJson.Text, EntryJson.Binary, "ttl"],
            Add => ["op", "key", "amount"],
            _ => ["op", "key"],
        });
        return operation;
    }

    /// <summary>Many serializers write null for a property that is not set.</summary>
    private static bool TryGet(JsonElement item, string name, out JsonElement value) =>
        item.TryGetProperty(name, out value) && value.ValueKind != JsonValueKind.Null;

    private static long RevisionOf(JsonElement number) =>
        number.ValueKind == JsonValueKind.Number && number.TryGetInt64(out var revision)
            ? revision
            : throw new FormatException("revision must be a whole number without quotes or a decimal point");

    private static long FenceOf(JsonElement item)
    {
        var isNumber = TryGet(item, "fence", out var number) && number.ValueKind == JsonValueKind.Number;
        return isNumber && number.TryGetInt64(out var fence) && fence > 0
            ? fence
            : throw new FormatException("fence must be the fencing token of the lock, without quotes");
    }

    private static long AmountOf(JsonElement number) =>
        number.ValueKind == JsonValueKind.Number && number.TryGetInt64(out var amount)
            ? amount
            : throw new FormatException($"{AmountRule}, without quotes");

    private static string KeyOf(JsonElement item) =>
        (TryGet(item, "key", out var key) || TryGet(item, "lock", out key)) && key.ValueKind == JsonValueKind.String
        && KeyText.Unescape(key.GetRawText().AsSpan()[1..^1]) is { } text
            ? text
            : throw new FormatException("key must be a string");

    private static byte[] ValueOf(JsonElement item) =>
        (TryGet(item, EntryJson.Text, out var text), TryGet(item, EntryJson.Binary, out var bytes)) switch
        {
            (true, false) when text.ValueKind == JsonValueKind.String => Encoding.UTF8.GetBytes(text.GetString()!),
            (false, true) => bytes.ValueKind == JsonValueKind.String && bytes.TryGetBytesFromBase64(out var decoded)
                ? decoded
                : throw new FormatException("value_base64 must be a string in standard base64, with padding"),
            _ => throw new FormatException("it needs a string in either value or value_base64"),
        };

    private static JsonElement RequireOnly(JsonElement item, params string[] names) =>
        item.EnumerateObject()
            .All(property => names.Contains(property.Name) || property.Value.ValueKind == JsonValueKind.Null)
            ? item
            : throw new FormatException($"it may have only the properties {string.Join(", ", names)}");
}
