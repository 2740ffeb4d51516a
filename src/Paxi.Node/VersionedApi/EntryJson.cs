using System.Text.Json;
using System.Text.Unicode;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.VersionedApi;

/// <summary>The properties of a key in lists, transactions and events.</summary>
internal static class EntryJson
{
    public const string Text = "value";
    public const string Binary = "value_base64";

    public static void Write(Utf8JsonWriter json, StoreEntry entry, bool hasValue = true)
    {
        json.WriteKey("key", entry.Key);
        json.WriteNumber("revision", entry.ModRevision);
        if (hasValue)
        {
            WriteValue(json, entry.Value.Span);
        }
    }

    public static void WriteStale(Utf8JsonWriter json, bool isStale)
    {
        if (isStale)
        {
            json.WriteBoolean("stale", true);
        }
    }

    public static void WriteValue(Utf8JsonWriter json, ReadOnlySpan<byte> value)
    {
        if (Utf8.IsValid(value))
        {
            json.WriteString(Text, value);
        }
        else
        {
            json.WriteBase64String(Binary, value);
        }
    }
}
