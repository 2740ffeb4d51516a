using System.Globalization;

namespace Paxi.Actors.StateMachines;

/// <summary>What is said of a command over a limit; the same on the client's side and in the store.</summary>
internal static class KeyValueLimits
{
    public static string Key(long bytes) => string.Create(CultureInfo.InvariantCulture,
        $"a key has 1 to {KeyValueStore.MaxKeyBytes} bytes of UTF-8; this one has {bytes}");

    public static string Value(long bytes) => string.Create(CultureInfo.InvariantCulture,
        $"a value has at most {KeyValueStore.MaxValueBytes} bytes; this one has {bytes}");

    public static string CommandCount(long count) => string.Create(CultureInfo.InvariantCulture,
        $"a transaction has 1 to {KeyValueStore.MaxTransactionCommands} commands; this one has {count}");

    public static string TransactionBytes(long bytes) => string.Create(CultureInfo.InvariantCulture,
        $"a transaction has at most {KeyValueStore.MaxTransactionBytes} bytes; this one has {bytes}");

    public static string Content(long bytes) => string.Create(CultureInfo.InvariantCulture,
        $"the store is full: it holds at most {bytes} bytes of keys and values; deletes and shorter values are taken");

    public static string ResultBytes() => string.Create(CultureInfo.InvariantCulture,
        $"a transaction's results have at most {KeyValueStore.MaxTransactionBytes} bytes; these would have more, so nothing was done");
}
