using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Backups;

namespace Paxi.Node.Cli;

/// <summary>
/// Raises the store's revision to the <see cref="ClockFloor"/>, so that no revision is issued twice after older data
/// was put back. This is the subcommand <c>bump-revision</c>, and the first step of <c>restore</c>.
/// </summary>
internal static class RevisionBump
{
    public static Subcommand Create(CliContext context)
    {
        var above =
            StoreInputs.Number("--above", "R",
                "the highest revision or fencing token that clients saw; use it if this machine's clock may be behind");
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "bump-revision", HelpGroup.Run, "Raise revisions after restoring a cold copy", "paxi bump-revision")
        {
            AdministersStore = true,
            InShell = false,
            Notes =
            [
                "With a total order, as in paxos, revisions, fencing tokens and lease IDs continue above all earlier "
                + "ones. Every watch fails, and every lease expires with its keys and locks. Other keys do not change.",
                "With wpaxos, each key gets a higher revision at its next write, and every holder loses its lock. "
                + "Keys keep their time to live. Restart the watches afterwards.",
                "This command needs the members permission. With wpaxos, and at its first use in an upgraded "
                + "cluster, every voter must be running. It is safe to repeat while clients are stopped.",
                StoreSubcommands.Outcomes,
            ],
        };
        common.AddTo(subcommand, above);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => StoreCall.RunAsync(
            context, common, parsed, cluster,
            async call =>
            {
                var known = parsed.GetValue(above) ?? 0;
                if (known >= ClockFloor.Max)
                {
                    return call.NotDone(Outcome.Failed, "failed, without effect", "--above must be less than 2^58");
                }

                var protocol = await ClusterProtocol.AskAsync(call, cluster, cancellation);
                if (!protocol.HasTotalOrder)
                {
                    return await new FloorBump(context, call, cluster, protocol, cancellation).RunAsync(known);
                }

                var revision = await BumpAsync(context, call, known, expiresLeases: true);
                return call.Done(
                    $"the store continues at revision {revision}; all leases have expired",
                    json => json.WriteNumber("revision", revision));
            },
            cancellation));
        return subcommand;
    }

    /// <summary>If the cluster stores no floors, only a setting can keep the revisions of its keys rising.</summary>
    public static void WarnWithoutFloor(Action<string> warn, ClusterProtocol protocol)
    {
        if (protocol.HasKeyRevisions && !protocol.HasFloorSetting)
        {
            warn("The revisions of the keys start again. If clients remember revisions "
                + $"of the old cluster, set {StoreBodies.RevisionFloorSetting} = "
                + $"{ClockFloor.At(DateTimeOffset.UtcNow)} on every replica, restart them, and restore again with "
                + "--overwrite before you start the clients.");
        }
    }

    /// <summary>Bumps the revision, and keeps the leases.</summary>
    /// <param name="saved">The revision of the backup; 0 if it has none.</param>
    /// <exception cref="PaxiException">The call was cancelled.</exception>
    public static Task<Reply> BeforeRestoreAsync(
        CliContext context, StoreCall call, long saved, CancellationToken cancellation)
    {
        return RepeatedWrite.SendAsync(
            TryAsync,
            static reply => reply is { Outcome: Outcome.Done } or { FailureKind: FailureKind.PermissionDenied },
            cancellation);

        async Task<Reply> TryAsync()
        {
            try
            {
                await BumpAsync(context, call, saved, expiresLeases: false);
                return new Reply { Outcome = Outcome.Done };
            }
            catch (PaxiException fault) when (!cancellation.IsCancellationRequested)
            {
                return fault.Reply;
            }
        }
    }

    private static async Task<long> BumpAsync(CliContext context, StoreCall call, long seen, bool expiresLeases)
    {
        var status = await call.DoAsync<StoreStatus>(new GetStoreStatus());
        var (known, now) = (Math.Max(seen, status.Revision), DateTimeOffset.UtcNow);
        var bump = new BumpRevision(ClockFloor.Above(known, now)) { ExpiresLeases = expiresLeases };
        var revision = (await call.DoAsync<StoreResult>(bump)).Revision;
        ClusterFloors.WarnIfAhead(context, known, now);
        return revision;
    }
}
