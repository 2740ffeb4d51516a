using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Revisions;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Paxi.Node.Cli.Coordination;

namespace Paxi.Node.Backups;

// The new revision is the time in microseconds since 1970. It exceeds every revision of the old cluster, even of one
// that was itself restored, if the clocks are correct and that cluster created fewer than a million revisions a second.
// If the clock is behind the revision of the file or the store, the command adds a billion to that revision instead.

/// <summary>
/// Moves the revision past all that clients may have seen: <c>bump-revision</c>, and the first step of <c>restore</c>.
/// </summary>
internal static class RevisionBump
{
    private const long Margin = 1_000_000_000;

    public static Verb Create(CliContext context)
    {
        var above =
            StoreInputs.Number("--above", "R",
                "the highest revision or fencing token that clients saw; use it if this machine's clock may be behind");
        var common = new CommonOptions();
        var verb = new Verb(
            "bump-revision", VerbGroup.Run, "Raise revisions after restoring a cold copy", "paxi bump-revision")
        {
            InShell = false,
            Notes =
            [
                "Revisions, fencing tokens and lease IDs continue above all earlier ones. Every watch fails, "
                + "and every lease expires with its keys and locks. Other keys do not change.",
                "This command needs the members permission. The first time it is used in an upgraded cluster, "
                + "every voter must be running. It is safe to repeat while clients are stopped.",
                StoreSubcommands.Outcomes,
            ],
        };
        common.AddTo(verb, above);
        verb.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => StoreCall.RunAsync(
            context, common, parsed, cluster,
            async call =>
            {
                var revision = await BumpAsync(call, parsed.GetValue(above) ?? 0, expiresLeases: true);
                return call.Done(
                    $"the store continues at revision {revision}; all leases have expired",
                    json => json.WriteNumber("revision", revision));
            },
            cancellation));
        return verb;
    }

    /// <summary>If the cluster stores no floors, only a setting can keep the revisions of its keys rising.</summary>
    public static void WarnWithoutFloor(CliContext context, PaxiSettings settings)
    {
        if (KnownProtocols.Named(settings.Algorithm) is { Promises.HasKeyLogs: true }
            && settings.Section.GetString("store.revisions") != "off"
            && settings.Section.GetLong(StoreBodies.RevisionFloorSetting) == 0)
        {
            context.Error.WriteLine("warning: The revisions of the keys start again. If clients remember revisions "
                + $"of the old cluster, set {StoreBodies.RevisionFloorSetting} = {Target(0, DateTimeOffset.UtcNow)} "
                + "on every replica, restart them, and restore again with --overwrite before you start the clients.");
        }
    }

    /// <summary>
    /// A cluster that cannot bump its revision, such as one of release 0.2.0, can still be restored into.
    /// </summary>
    /// <param name="saved">The revision of the backup; 0 if it has none.</param>
    /// <exception cref="PaxiException">The call was cancelled.</exception>
    public static async Task BeforeRestoreAsync(
        CliContext context, StoreCall call, long saved, CancellationToken cancellation)
    {
        var reply = await RepeatedWrite.SendAsync(TryAsync, cancellation);

        // Nothing can repeat if the new cluster has no revisions, or if the old one had none.
        if (reply.Outcome != Outcome.Done && saved > 0 && reply.Store is not StoreRefusal { Fault: StoreFault.NoOrder })
        {
            context.Error.WriteLine("warning: Revisions and fences may repeat those of the old cluster, because "
                + $"the bump of the revision was not confirmed: {ValueText.Escape(reply.Error ?? "")}. "
                + "Correct that and run `paxi bump-revision` before you start the clients.");
        }

        async Task<Reply> TryAsync()
        {
            try
            {
                await BumpAsync(call, saved, expiresLeases: false);
                return new Reply { Outcome = Outcome.Done };
            }
            catch (PaxiException fault) when (!cancellation.IsCancellationRequested)
            {
                return fault.Reply;
            }
        }
    }

    /// <summary>
    /// The old cluster ran on after the backup, and may itself have been restored from the same file, so no fixed
    /// margin is enough. Microseconds pass faster than a store makes revisions, and their count is exact in a JSON
    /// number.
    /// </summary>
    /// <param name="seen">The highest revision that is known to have been used.</param>
    internal static long Target(long seen, DateTimeOffset now) =>
        Microseconds(now) is var clock && clock > seen
            ? clock
            : Math.Min(seen, long.MaxValue - Margin) + Margin;

    internal static long Microseconds(DateTimeOffset time) =>
        (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    private static async Task<long> BumpAsync(StoreCall call, long seen, bool expiresLeases)
    {
        var status = await call.DoAsync<StoreStatus>(new GetStoreStatus());
        var target = Target(Math.Max(seen, status.Revision), DateTimeOffset.UtcNow);
        return (await call.DoAsync<StoreResult>(new BumpRevision(target) { ExpiresLeases = expiresLeases })).Revision;
    }
}
