using System.CommandLine;
using System.CommandLine.Invocation;
using Paxi.Actors.Clients;
using Paxi.Node.Common;
using Paxi.Node.Embedded;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>
/// The subcommands <c>backup</c> and <c>restore</c>. A backup is an <see cref="ExportFile"/> of all keys with a
/// checksum. It can be taken from any protocol, and restored into any protocol.
/// </summary>
internal static class BackupSubcommands
{
    public static Subcommand Backup(CliContext context)
    {
        var file = Inputs.Text(
            "FILE", "the file to write, or - for standard output; an existing file is replaced only on success");
        var read = Inputs.Word("--read", "any", "save the data of one running replica; this needs no quorum");
        var data = Inputs.Word(
            "--data", "DIR", "save the data of a stopped replica from its directory, which is not changed");
        var consistency = ConsistencyOption.Create();
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "backup", HelpGroup.Run, "Back up all keys of a running cluster", "paxi backup keys.backup")
        {
            InShell = false,
            Notes =
            [
                "Clients can keep writing. The backup includes the effect of every write that was acknowledged before "
                + "it started.",
                "If the store has revisions, the backup is a snapshot of one revision. With wpaxos, it is a snapshot "
                + "of one instant, for which requests pause for about one round trip. Other protocols need "
                + "--consistency per-key.",
                "With --read any or --data, acknowledged writes may be missing. Use --id to select the replica.",
                "When the backup goes to standard output, the summary goes to standard error.",
                "Exit status: 0 success, 1 failed, 3 timed out.",
            ],
        };
        subcommand.Add(file);
        common.AddTo(subcommand, consistency, read, data);
        subcommand.RunsOnCluster(
            context, common.Config, (parsed, cluster, cancellation) => parsed.GetValue(read) is null
                ? StoreCall.RunAsync(context, common, parsed, cluster,
                    call => FromQuorumAsync(parsed, call, cluster, cancellation),
                    cancellation)
                : CreateReplicaBackup(parsed, cancellation).FromRunningAsync(cluster, common.FirstOf(parsed, cluster)));
        var onCluster = (AsynchronousCommandLineAction)subcommand.Action!;
        subcommand.SetAction((parsed, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            if (!Files.IsStandardOutput(path is "" ? throw new UsageException("FILE must not be empty") : path))
            {
                Files.CheckPlace(path, "FILE");
            }
            else if (common.IsJson(parsed) || context.Terminal)
            {
                throw new UsageException(common.IsJson(parsed)
                    ? "--json needs a file, because the backup is written to standard output"
                    : "standard output is a terminal; redirect it to a pipe or a file");
            }

            return (parsed.GetValue(read), parsed.GetValue(data)) switch
            {
                not (null, null) when parsed.GetValue(consistency) is not null => throw new UsageException(
                    "--consistency is for a backup from a quorum; do not use it with --read or --data"),
                (null or "any", null) => onCluster.InvokeAsync(parsed, cancellation),
                (null, { } directory) =>
                    CreateReplicaBackup(parsed, cancellation).FromDirectoryAsync(directory, common.IdOf(parsed)),
                (_, null) => throw new UsageException("--read must be any; without it, a backup reads from a quorum"),
                _ => throw new UsageException(
                    "--read is for a running replica and --data for a stopped one; use only one of them"),
            };
        });
        return subcommand;

        Task<int> FromQuorumAsync(
            ParseResult parsed, StoreCall call, IClusterAccess cluster, CancellationToken cancellation)
        {
            var backup = new QuorumBackup(context, call, cluster, Target(parsed), cancellation)
            {
                Consistency = ConsistencyOption.Read(parsed.GetValue(consistency)),
                First = common.IdOf(parsed),
            };
            return backup.RunAsync(static summary => summary.Revision > 0
                ? $"saved {Keys(summary.Keys)}, all at revision {summary.Revision}"
                : $"saved {Keys(summary.Keys)}, {QuorumBackup.GuaranteeOf(summary)}");
        }

        BackupFile Target(ParseResult parsed) => new(context, parsed.GetRequiredValue(file));

        ReplicaBackup CreateReplicaBackup(ParseResult parsed, CancellationToken cancellation) =>
            new(context, StoreCall.Create(context, common, parsed, cancellation), Target(parsed), cancellation);
    }

    public static Subcommand Restore(CliContext context)
    {
        var file = Inputs.Text(
            "FILE",
            "a file from paxi backup, paxi export or etcdctl snapshot save, optionally gzipped; "
            + "- reads standard input");
        var overwrite = new Option<bool>("--overwrite")
        {
            Description = "restore even if the cluster has keys, for example to resume an interrupted restore",
        };
        var verify = new Option<bool>("--verify") { Description = "only check the file; this needs no cluster" };
        var singleVoter = Inputs.SingleVoter();
        var timeToLive = LeaseImport.CreateOption();
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "restore", HelpGroup.Run, "Restore a backup into a new cluster", "paxi restore keys.backup")
        {
            AdministersStore = true,
            InShell = false,
            Notes =
            [
                "If the replicas wait for their bootstrap, this command creates the cluster, as paxi bootstrap does. "
                + "With paxos, raft and wpaxos, that cluster has all keys of a backup or an export from its start, and "
                + "the command can be repeated after any failure. A running cluster gets the keys as in an import.",
                "The format and checksum are verified before anything is written. Each lease starts again with its "
                + "full TTL. A lock that is held in the cluster keeps its holder.",
                "If the protocol has a total order, new revisions and fencing tokens are higher than those of "
                + "the old cluster, and every running watch fails.",
                "With wpaxos, they are higher too. Placement rules that differ from those of the backup are reported, "
                + "and not changed.",
                "If the quota or the retention differs from that of the backup, the command prints how to set it.",
                "A snapshot or db file of etcd 3.4 to 3.7 is an exception: its revisions and leases are restored, "
                + "which needs a total order, as in paxos. "
                + "A cluster to which clients have written is refused, even with --overwrite.",
                "Exit status: 0 success, 1 failed or the cluster already has keys, 2 the file is truncated or damaged, "
                + "3 unknown whether the cluster was created, or the last keys were written.",
            ],
        };
        subcommand.Add(file);
        common.AddTo(subcommand, overwrite, verify, timeToLive, singleVoter);
        subcommand.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            try
            {
                using var input = await OpenAsync(context, path, cancellation);
                var choices = new RestoreChoices(
                    parsed.GetValue(overwrite), parsed.GetValue(singleVoter), parsed.GetValue(timeToLive));
                return await RestoreAsync(context, common, parsed, cluster, input, choices, cancellation);
            }
            catch (Exception problem) when (problem is InvalidDataException || Files.IsOfThePath(problem))
            {
                throw Refusal(path, problem);
            }
        });
        var onCluster = (AsynchronousCommandLineAction)subcommand.Action!;
        subcommand.SetAction((parsed, cancellation) => !parsed.GetValue(verify)
            ? onCluster.InvokeAsync(parsed, cancellation)
            : VerifyAsync(
                context, StoreCall.Create(context, common, parsed, cancellation), parsed.GetRequiredValue(file),
                cancellation));
        return subcommand;
    }

    private static async Task<int> RestoreAsync(
        CliContext context, CommonOptions common, ParseResult parsed, IClusterAccess cluster, RestoreInput input,
        RestoreChoices choices, CancellationToken cancellation)
    {
        var snapshot = input.IsOfEtcd ? await Files.LoadAsync(input.ReadSnapshot, cancellation) : null;
        var export = input.IsOfEtcd ? null : await Files.LoadAsync(
            () => new ExportRestore(context, cluster, input.OpenExport(), choices.TimeToLive, cancellation),
            cancellation);
        var report = StoreCall.Create(context, common, parsed, cancellation);
        var founder = new FounderClient(cluster, cancellation);
        var creation = new ClusterCreation(founder, choices.ConfirmsSingleVoter, report.Timeout, cancellation);
        try
        {
            if (await founder.FindWaitingAsync(report.Timeout ?? AdminChannel.DefaultTimeout) is { } waiting)
            {
                if (export is null || ExportRestore.LayoutFor(waiting) is null)
                {
                    await creation.CreateEmptyAsync();
                }
                else if (await export.CreateClusterAsync(report, waiting, creation, founder) is { } status)
                {
                    return status;
                }
            }
        }
        catch (OtherRestoreException other)
        {
            return report.NotDone(Outcome.Failed, "this file was not restored", other.Message);
        }
        catch (PaxiException fault)
        {
            return fault.Reply.Outcome == Outcome.Failed
                ? report.NotDone(fault.Reply)
                : report.NotDone(Outcome.Unknown, "unknown whether it took effect", fault.Reply.Error);
        }

        return await StoreCall.RunAsync(context, common, parsed, cluster, WriteAsync, cancellation);

        async Task<int> WriteAsync(StoreCall call)
        {
            var protocol = await ClusterProtocol.AskAsync(call, cluster, cancellation);
            if (!choices.Overwrites && await ClusterKeys.AnyKeyAsync(call, cluster, cancellation) is { } key)
            {
                var repeated = export is null ? null : await export.TryReportRepeatedAsync(call, protocol, creation);
                return repeated ?? call.NotDone(Outcome.Failed, "failed, without effect",
                    $"the cluster already has keys, such as {Inputs.Quote(key)}; restore into a new one, or use "
                    + (export is null ? "--overwrite to resume an interrupted restore" : "--overwrite"));
            }

            await AbsentVoters.WarnAsync(context, cluster, cancellation);
            if (export is not null)
            {
                return await export.WriteAsync(call, protocol);
            }

            await RestoreQuota.CheckAsync(cluster, RestoreQuota.NeededBy(snapshot!, protocol), cancellation);
            return await new EtcdRestore(context, call, snapshot!, cancellation).RunAsync(protocol);
        }
    }

    private static UsageException Refusal(string path, Exception problem) => ExportSubcommands.Refusal(
        path,
        ExportReader.IsUnknownFormat(problem)
            ? new InvalidDataException($"it is not a Paxi backup or export, or an etcd snapshot ({problem.Message})")
            : problem);

    private static async Task<int> VerifyAsync(
        CliContext context, StoreCall call, string path, CancellationToken cancellation)
    {
        ExportSummary summary;
        SavedPlacement? placement;
        try
        {
            using var input = await OpenAsync(context, path, cancellation);
            if (input.IsOfEtcd)
            {
                var snapshot = await Files.LoadAsync(input.ReadSnapshot, cancellation);
                return new EtcdRestore(context, call, snapshot, cancellation).Verify();
            }

            summary = await Files.LoadAsync(input.VerifyExport, cancellation);
            placement = SavedPlacement.Of(summary);
        }
        catch (Exception problem) when (problem is InvalidDataException || Files.IsOfThePath(problem))
        {
            throw Refusal(path, problem);
        }

        var when = summary.Revision > 0 ? $" at revision {summary.Revision}" : $", {QuorumBackup.GuaranteeOf(summary)}";
        var leased = BackupFile.Leased(summary);
        var checksum = summary.HasChecksum ? "the checksum is correct" : "the file is complete, but has no checksum";
        var rules = placement is null ? "" : $"; saved with {placement.Settings}";
        return call.Done($"{checksum}: {Keys(summary.Keys)}{when}{leased}{rules}", json =>
        {
            json.WriteNumber("keys", summary.Keys);
            json.WriteNumber("leased", summary.Leased);
            json.WriteNumber("revision", summary.Revision);
            json.WriteBoolean("checksum", summary.HasChecksum);
            json.WriteBoolean(ExportFile.OneInstant, summary.IsOneInstant);
            json.WriteBoolean(ExportFile.WholeTransactions, summary.HasWholeTransactions);
            summary.Origin?.Write(json);
            summary.Limits?.Write(json);
        });
    }

    private static string Keys(long count) => BackupFile.Keys(count);

    private static Task<RestoreInput> OpenAsync(CliContext context, string path, CancellationToken cancellation) =>
        Files.LoadAsync(() => new RestoreInput(path, context.InputFor(path)), cancellation);

    private sealed record RestoreChoices(bool Overwrites, bool ConfirmsSingleVoter, TimeSpan? TimeToLive);
}
