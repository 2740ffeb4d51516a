using System.Globalization;

namespace Paxi.Actors.Store;

/// <summary>The limits of commands, and their error messages. The client and the store apply the same ones.</summary>
/// <remarks>Sessions store the text of a refusal, so it is replicated state and must not be reworded.</remarks>
internal static class KeyValueLimits
{
    public const int MaxKeyBytes = 1024;
    public const int MaxValueBytes = 1 << 20;
    public const int MaxLargeKeyBytes = 4096;
    public const int MaxLargeValueBytes = 3 << 19;
    public const int MaxTransactionCommands = 256;
    public const int MaxTransactionBytes = 2 << 20;
    public const int MaxHistoryBytes = 2 << 20;

    public static string CommandCount(long count) => string.Create(CultureInfo.InvariantCulture,
        $"a transaction has 1 to {MaxTransactionCommands} commands; this one has {count}");

    public static string TransactionBytes(long bytes) => string.Create(CultureInfo.InvariantCulture,
        $"a transaction has at most {MaxTransactionBytes} bytes; this one has {bytes}");

    public static string Content(long bytes) => string.Create(CultureInfo.InvariantCulture,
        $"the store is full: it holds at most {bytes} bytes of keys and values; deletes and shorter values are taken");

    public static string ResultBytes() => string.Create(CultureInfo.InvariantCulture,
        $"a transaction's results have at most {MaxTransactionBytes} bytes; "
            + $"these would have more, so nothing was done");
}
