using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>history</c> and <c>consensus</c>: the versions of a key that each replica keeps in its own state.
/// </summary>
internal static class HistorySubcommands
{
    /// <summary>How often the replicas are read while concurrent writes leave the comparison undecided.</summary>
    private const int MaxReadings = 6;

    private static readonly TimeSpan BetweenReadings = TimeSpan.FromMilliseconds(300);

    public static IEnumerable<Subcommand> Create(CliContext context) => [History(context), Consensus(context)];

    private static Subcommand History(CliContext context)
    {
        var key = Inputs.Key();
        var (id, config, json) =
            (Inputs.Id("the replica to ask (default: the first that answers)"), Inputs.Config(), Inputs.Json());
        var subcommand = new Subcommand(
            "history", HelpGroup.Inspect, "Show the versions of a key on one replica", "paxi history 42 --id 1.2")
        {
            Notes =
            [
                "Versions are listed oldest first. The store keeps only the newest ones (store.max-versions), "
                + "and a delete discards them.",
                "Exit status: 0 success, 1 the replica did not answer.",
            ],
        };
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        foreach (var option in (Option[])[id, config, json])
        {
            subcommand.Add(option);
        }

        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            var name = parsed.GetRequiredValue(key);
            var replicas = parsed.GetValue(id) is { } one ? [cluster.Settings.Find(one)] : cluster.Settings.Replicas;
            foreach (var replica in replicas)
            {
                var answer = await ReadHistoryAsync(cluster, replica, name, cancellation);
                if (answer.Value is { } versions)
                {
                    PrintHistory(context, name, replica.Id, [.. versions], parsed.GetValue(json));
                    return ExitStatus.Good;
                }

                context.Error.WriteLine($"{context.NameOf("history")}: {replica.Id}: {answer.Problem}");
            }

            return ExitStatus.Failed;
        });
        return subcommand;
    }

    private static Subcommand Consensus(CliContext context)
    {
        var (key, config, json) = (Inputs.Key(), Inputs.Config(), Inputs.Json());
        var subcommand = new Subcommand(
            "consensus", HelpGroup.Inspect, "Compare a key's versions across replicas", "paxi consensus 42")
        {
            Notes =
            [
                "A replica that lags behind still agrees if its versions are a prefix of the others' versions.",
                "The executed column is the last executed slot. It is omitted if each key has its own log, "
                + "as in wpaxos.",
                "Exit status: 0 the replicas agree, 1 two replicas that executed the same slots hold different "
                + "versions, 3 undecided.",
            ],
        };
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            var name = parsed.GetRequiredValue(key);
            var (compared, silent) = await ReadAllAsync(cluster, name, cancellation);
            if (parsed.GetValue(json))
            {
                ConsensusScreen.PrintJson(context, name, compared, silent);
            }
            else
            {
                ConsensusScreen.Print(context, name, cluster.Settings.Replicas.Length, compared, silent);
            }

            return VersionComparison.Verdict(compared) switch
            {
                Agreement.Conflict => ExitStatus.Failed,
                Agreement.Unknown => ExitStatus.Undecided,
                _ => ExitStatus.Good,
            };
        });
        return subcommand;
    }

    private static async Task<(ImmutableArray<ComparedVersions>, ImmutableArray<ReplicaAnswer<byte[][]>>)>
        ReadAllAsync(IClusterAccess cluster, string key, CancellationToken cancellation)
    {
        for (var reading = 1; ; reading++)
        {
            var read = await Task.WhenAll(
                cluster.Settings.Replicas.Select(replica => ReadOneAsync(cluster, replica, key, cancellation)));
            var compared = VersionComparison.Compare([.. read.Select(one => one.Versions).OfType<ReplicaVersions>()]);
            if (reading == MaxReadings || compared.Length < 2
                || VersionComparison.Verdict(compared) != Agreement.Unknown)
            {
                return (compared, [.. read.Select(one => one.Silent).OfType<ReplicaAnswer<byte[][]>>()]);
            }

            await Task.Delay(BetweenReadings, cancellation);
        }
    }

    /// <summary>
    /// Reads the versions between two reads of the last executed slot. If the slot did not change, the list belongs to
    /// it.
    /// </summary>
    private static async Task<(ReplicaVersions? Versions, ReplicaAnswer<byte[][]>? Silent)> ReadOneAsync(
        IClusterAccess cluster, ReplicaAddress replica, string key, CancellationToken cancellation)
    {
        var before = await ExecutedAsync(cluster, replica, cancellation);
        var answer = await ReadHistoryAsync(cluster, replica, key, cancellation);
        if (answer.Value is not { } versions)
        {
            return (null, answer);
        }

        var after = await ExecutedAsync(cluster, replica, cancellation);
        return (new ReplicaVersions(replica.Id, [.. versions], before == after ? after : null, before != after), null);
    }

    private static async Task<long?> ExecutedAsync(
        IClusterAccess cluster, ReplicaAddress replica, CancellationToken cancellation)
    {
        var answer = await cluster.Admin.AskAsync(replica, AdminCalls.Status, cancellation);
        return ClusterStatus.Combine("", [replica], [answer]).Replicas[0].Executed;
    }

    private static async Task<ReplicaAnswer<byte[][]>> ReadHistoryAsync(
        IClusterAccess cluster, ReplicaAddress replica, string key, CancellationToken cancellation)
    {
        var answer = (await cluster.Admin.AskAsync(replica, AdminCalls.History(key), cancellation)).UnlessDenied();
        return answer is { HasResponded: true, Value: null }
            ? answer with { Kind = AnswerKind.Failed, Problem = "the response is not a version history" }
            : answer;
    }

    private static void PrintHistory(
        CliContext context, string key, ReplicaId replica, ImmutableArray<ReadOnlyMemory<byte>> versions, bool json)
    {
        if (json)
        {
            JsonLine.Print(context.Out, writer =>
            {
                writer.WriteKey("key", key);
                writer.WriteString("replica", replica.ToString());
                ConsensusScreen.WriteVersions(writer, versions);
            });
            return;
        }

        if (versions.IsEmpty)
        {
            context.Error.WriteLine("absent");
        }

        for (var index = 0; index < versions.Length; index++)
        {
            var number = (index + 1).ToString(CultureInfo.InvariantCulture).PadLeft(versions.Length > 9 ? 2 : 1);
            context.Out.WriteLine(
                $"{Styled.Text(context, number, "dim")}  "
                + $"{ValueText.Show(versions[index].Span, Math.Max(20, context.Width - 24))}");
        }
    }
}
