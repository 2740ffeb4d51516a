using System.CommandLine;
using System.Text.Json;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Gateway;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

// In per-object protocols, a change needs the quorums of the default placement rule, and the command prints "being
// trimmed" until all keys are within the limits.

/// <summary><c>retention</c> shows and changes how much history and how many old versions the store keeps.</summary>
internal static class RetentionSubcommand
{
    public static Subcommand Create(CliContext context)
    {
        var history = Size("--history",
            "the maximum size of the revision history, which serves watches and reads of earlier revisions; "
            + StoreInputs.NeedsTotalOrder);
        var versions =
            Inputs.Number("--max-versions", "N",
                "the number of versions to keep for each key, including the current one", 1, 10_000);
        var old = Size("--old-versions", "the maximum total size of the old versions of all keys");
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "retention", HelpGroup.Store, "Show or set how much history is kept", "paxi retention")
        {
            AdministersStore = true,
            Notes =
            [
                "Without options, the command shows the values of the replica that it asks.",
                "A change is replicated, and needs the members permission.",
                StoreSubcommands.Outcomes,
            ],
        };
        common.AddTo(subcommand, history, versions, old);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => StoreCall.RunAsync(
            context, common, parsed, cluster,
            async call =>
            {
                var change = new SetRetention
                {
                    HistoryBytes = parsed.GetValue(history),
                    MaxVersions = parsed.GetValue(versions),
                    MaxOldVersionBytes = parsed.GetValue(old),
                };
                var isChange = change != new SetRetention();
                var result = await call.DoAsync<RetentionResult>(
                    isChange ? change : new GetRetention { Mode = ReadMode.Any });
                if (change.HistoryBytes is { } historyBytes)
                {
                    await WarnOfMemoryAsync(context, cluster, historyBytes, cancellation);
                }

                // Where each key has its own log, the result of a change lacks the size of the old versions.
                var hasKeyLogs = KnownProtocols.Named(cluster.Settings.Algorithm) is { Promises.HasKeyLogs: true }
                    || (result.HistoryBytes is null && await DeniesOrderAsync(call, cancellation));
                long? size = isChange && hasKeyLogs ? null : result.OldVersionBytes;
                return call.Done(Show(result, size, hasKeyLogs), json => Write(json, result, size));
            },
            cancellation));
        return subcommand;
    }

    private static async Task WarnOfMemoryAsync(
        CliContext context, IClusterAccess cluster, long history, CancellationToken cancellation)
    {
        var configured = cluster.Settings.Section.GetSize("store.history-bytes") ?? 0;
        var quotas = await ClusterQuotas.ReadAsync(cluster, cancellation);
        if (HistoryMemory.Warning(quotas, history, configured) is { } warning)
        {
            context.Error.WriteLine(warning);
        }
    }

    /// <summary>A file may omit the algorithm. Only the output depends on this, so a failure is ignored.</summary>
    private static async Task<bool> DeniesOrderAsync(StoreCall call, CancellationToken cancellation) =>
        await call.Client.SendAsync(new GetStoreStatus { Mode = ReadMode.Any, Timeout = call.Timeout }, cancellation)
            is { Store: StoreRefusal { Fault: StoreFault.NoOrder } };

    private static Option<long?> Size(string name, string help) => Inputs.Optional<long>(
        name, "SIZE", help, "a size such as 0, 64m or 2g",
        static (string text, out long bytes) => StoreQuota.TryParse(text, out bytes) || text == "0");

    private static string Show(RetentionResult result, long? oldBytes, bool hasKeyLogs)
    {
        var reason = hasKeyLogs ? "each key has its own log" : "revisions are not enabled";
        var history = result.HistoryBytes is { } bytes ? StoreQuota.Format(bytes) : $"none, because {reason}";
        var settings = $"history: {history}\nmax versions: {result.MaxVersions}\nold versions: ";
        if (oldBytes is not { } size)
        {
            return settings + (result.MaxOldVersionBytes is { } most ? $"at most {StoreQuota.Format(most)}; " : "")
                + "run `paxi retention` to follow the trimming";
        }

        var otherwise = hasKeyLogs ? ", limited by the quota unless an upgrade is unfinished" : ", no limit set";
        var limit = result.MaxOldVersionBytes is { } max ? $" of {StoreQuota.Format(max)}" : otherwise;
        return settings + StoreQuota.Format(size) + limit + (result.IsTrimming ? ", being trimmed" : "");
    }

    private static void Write(Utf8JsonWriter json, RetentionResult result, long? oldBytes)
    {
        WriteOptional("history_bytes", result.HistoryBytes);
        json.WriteNumber("max_versions", result.MaxVersions);
        WriteOptional("max_old_version_bytes", result.MaxOldVersionBytes);
        WriteOptional("old_version_bytes", oldBytes);
        json.WriteBoolean("trimming", result.IsTrimming);

        void WriteOptional(string name, long? value)
        {
            if (value is { } number)
            {
                json.WriteNumber(name, number);
            }
            else
            {
                json.WriteNull(name);
            }
        }
    }
}
