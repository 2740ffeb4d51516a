using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

// The overhead of a key in the protocols that are meant for study, not for production: vpaxos and wankeeper count 96
// bytes, the key's sessions, and 256 bytes in each log that knows the key, and all but the 96 bytes remain after a
// delete. abd counts about 220 bytes, and keeps a tombstone until that is removed. dynamo counts about 280 bytes, which
// remain after a delete.

/// <summary>The size of the key-value store at which replicas refuse writes (docs/operations/capacity.md).</summary>
/// <remarks>
/// The replica that receives a write admits it before it reaches the log. Execution never depends on the quota, so
/// replicas with different memory sizes stay identical.
/// </remarks>
internal static class StoreQuota
{
    /// <summary>The start of every refusal, which distinguishes it from other errors.</summary>
    public const string Refusal = FailureMarkers.StoreFull;

    /// <summary>The memory reserved for the runtime, the log's tail, results and network buffers.</summary>
    private const long ReservedBytes = 64 << 20;

    /// <summary>Reads a size such as <c>512m</c> or <c>20GiB</c>.</summary>
    /// <returns>False if the text is not a size from 1 byte to 1 PiB.</returns>
    public static bool TryParse(string text, out long bytes) => SettingKind.TryQuota(text, out bytes);

    /// <summary>Formats a size, for example as <c>1.5 GiB</c>.</summary>
    public static string Format(long bytes) => bytes switch
    {
        >= 1L << 30 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1L << 30):0.##} GiB"),
        >= 1L << 20 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1L << 20):0.#} MiB"),
        >= 1L << 10 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1L << 10):0.#} KiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes} bytes"),
    };

    /// <summary>Says what takes the space of a replica.</summary>
    public static string DescribeUsage(ReplicaId replica, long usedBytes, long liveBytes, long oldVersionBytes) =>
        $"on {replica}, keys and values take {Format(liveBytes)}, old versions {Format(oldVersionBytes)}, and overhead "
        + "such as sessions, deleted keys and the temporary results of recent writes "
        + Format(Math.Max(0, usedBytes - liveBytes - oldVersionBytes));

    /// <summary>Whether the section <c>paxi</c> gives a size.</summary>
    public static bool IsConfigured(Config settings) =>
        settings.GetString(SettingKind.QuotaKey, SettingKind.Auto) != SettingKind.Auto;

    /// <summary>The quota of a replica while no operator has set one; null for none.</summary>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    /// <param name="memoryBytes">The heap that the replica may use; null if it is not known.</param>
    /// <exception cref="ArgumentException">The setting is not a size.</exception>
    internal static long? DefaultOf(Config settings, long? memoryBytes)
    {
        var text = settings.GetString(SettingKind.QuotaKey, SettingKind.Auto);
        if (text != SettingKind.Auto)
        {
            return TryParse(text, out var bytes) ? bytes
                : throw new ArgumentException($"paxi.{SettingKind.QuotaKey} = {text}; it must be auto or a size");
        }

        if (memoryBytes is not { } memory)
        {
            return null;
        }

        // A replica that installs a snapshot holds the state and its history twice. The last third is for garbage.
        var history = settings.GetSize("store.history-bytes") ?? 0;
        return Math.Max((memory - ReservedBytes - (2 * history)) / 3, memory / 16);
    }
}

/// <summary>
/// Asks the replica of this process to set the quota of its cluster. It is answered with <see cref="QuotaChanged"/>.
/// </summary>
/// <param name="Version">Higher than that of every earlier change: the highest version wins on every replica.</param>
/// <param name="Bytes">The quota; 0 returns each replica to its own default.</param>
internal sealed record ChangeQuota(long Version, long Bytes) : INoSerializationVerificationNeeded;

/// <summary>The answer to <see cref="ChangeQuota"/>.</summary>
/// <param name="Error">Why nothing was changed; null if the replica stores the change and passes it on.</param>
internal sealed record QuotaChanged(string? Error) : INoSerializationVerificationNeeded;
