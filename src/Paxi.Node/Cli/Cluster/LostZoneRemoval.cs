using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Epochs;

namespace Paxi.Node.Cli;

/// <summary><c>leave</c> for a zone that is lost. The replicas hold all state, so it can be repeated.</summary>
/// <param name="answers">The answers of all replicas to <c>/members</c>.</param>
/// <param name="voters">The voters of the newest epoch; in a joint epoch, the old ones too.</param>
internal sealed class LostZoneRemoval(
    CliContext context, IClusterAccess cluster, int zone, IReadOnlyList<RestAnswer> answers, ReplicaId[] voters)
{
    private const string MayComplete = "the removal may still complete; repeat the command to continue";

    /// <summary>The replicas roll the removal back after their own timeout, and then need time to say so.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    private IEnumerable<ReplicaId> Answering =>
        answers.Where(static answer => answer.Body is not null).Select(static answer => answer.Id).Intersect(voters);

    private ReplicaId[] Alive => [.. Answering.Where(voter => voter.Zone == zone)];

    private ReplicaId[] Survivors => [.. Answering.Where(voter => voter.Zone != zone)];

    /// <summary>After an ordinary removal has failed, explains the alternative if the zone seems to be lost.</summary>
    public async Task SuggestAsync(CancellationToken cancellation)
    {
        if (Alive.Length < voters.Count(voter => voter.Zone == zone) && Survivors.Length > 0
            && await ReportAsync(cancellation) is null)
        {
            context.Error.WriteLine($"If zone {zone} is lost for good, make sure that its replicas stay stopped, "
                + $"and run `paxi leave {zone} --accept-loss`.");
        }
    }

    /// <param name="epoch">The line of the newest epoch.</param>
    /// <param name="print">Prints the epoch without the zone.</param>
    /// <returns>The exit status.</returns>
    public async Task<int> RunAsync(int lockSeconds, string epoch, Action<string> print, CancellationToken cancellation)
    {
        if (!voters.Any(voter => voter.Zone == zone))
        {
            // A mistyped number must not pass for the removal of the zone that is lost.
            if (!cluster.Settings.Ids.Any(replica => replica.Zone == zone)
                && (Survivors.Length == 0 || await ReportAsync(cancellation) is not null))
            {
                throw new UsageException($"zone {zone} has no voter, and no replica reports that it was removed as "
                    + $"lost; the voters are {string.Join(", ", voters)}");
            }

            print(epoch);
            return End(ExitStatus.Good, $"zone {zone} has no voter, so there is nothing to remove");
        }

        // A zone that is only cut off from the others keeps acknowledging writes, and they cannot know that.
        var obstacle =
            Alive.Length > 0 ? $"zone {zone} still answers ({string.Join(", ", Alive)}); stop all its replicas first"
            : Survivors.Length == 0 ? "none of the remaining voters answers"
            : await ReportAsync(cancellation);
        if (obstacle is not null)
        {
            return End(ExitStatus.Failed, obstacle);
        }

        context.Error.WriteLine($"Removing zone {zone}. If writes may be lost, this takes at least {lockSeconds} s, "
            + "so that their locks have ended (--lock-ttl).");
        try
        {
            return await RequestAsync(lockSeconds, print, cancellation);
        }
        catch (OperationCanceledException)
        {
            return End(ExitStatus.Undecided, $"interrupted; {MayComplete}");
        }
    }

    /// <summary>A replica holds each request for a moment, and then answers that the change is in progress.</summary>
    private async Task<int> RequestAsync(int lockSeconds, Action<string> print, CancellationToken cancellation)
    {
        var path = FormattableString.Invariant($"/members?accept-loss={zone}&lock-ttl={lockSeconds}");
        var timeout = EpochOptions.Create(cluster.Settings.Section).ChangeTimeout + TimeSpan.FromSeconds(lockSeconds);
        var hasBegun = false;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < timeout + Margin; hasBegun = true)
        {
            var answer = await MemberSubcommands.AskAsync(cluster, Survivors, path, cancellation);
            if (answer.Body is { } line && line.StartsWith("epoch ", StringComparison.Ordinal))
            {
                if (MemberSubcommands.VotersOf(line).Any(voter => voter.Zone == zone))
                {
                    return End(ExitStatus.Failed, NeedsUpgrade(answer.Id));
                }

                print(line.Trim());
                return ExitStatus.Good;
            }

            if (answer is { Problem: { } problem, IsLate: false })
            {
                // Once the request was taken, only the replica that drives the change can say that it was not made.
                return answer.IsUndecided || (hasBegun && !problem.EndsWith("as before", StringComparison.Ordinal))
                    ? End(ExitStatus.Undecided, $"{problem}; {MayComplete}")
                    : End(ExitStatus.Failed, problem);
            }
        }

        return End(ExitStatus.Undecided, $"timed out; {MayComplete}");
    }

    private static string NeedsUpgrade(ReplicaId replica) =>
        $"{replica} runs a release that cannot remove a lost zone; upgrade the surviving replicas first";

    /// <returns>Null if the report was printed; otherwise why there is none.</returns>
    private async Task<string?> ReportAsync(CancellationToken cancellation)
    {
        var answer = await MemberSubcommands.AskAsync(
            cluster, Survivors, FormattableString.Invariant($"/members?lost={zone}"), cancellation);
        if (answer.Body is not { } report || !report.StartsWith(LossReport.Start, StringComparison.Ordinal))
        {
            return answer.Problem ?? NeedsUpgrade(answer.Id);
        }

        context.Error.WriteLine(report.TrimEnd());
        return null;
    }

    private int End(int status, string message)
    {
        context.Error.WriteLine($"{context.NameOf("leave")}: {message}");
        return status;
    }
}
