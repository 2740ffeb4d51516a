using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary><c>leave</c> for a zone that is lost. The replicas track its progress, so it can be repeated.</summary>
/// <param name="answers">The answers of all replicas about the members.</param>
/// <param name="voters">The voters of the newest epoch; in a joint epoch, the old ones too.</param>
internal sealed class LostZoneRemoval(
    CliContext context, IClusterAccess cluster, ushort zone, IReadOnlyList<ReplicaAnswer<Epoch>> answers,
    ReplicaId[] voters)
{
    public const string LockTtlAdvice = "Pass the longest TTL of any lock or lease that your programs use, or a lock "
        + "can get two holders. The longest default TTL is that of an Akka lease, 120 s";

    private IEnumerable<ReplicaId> Answering =>
        answers.Where(static answer => answer.HasResponded).Select(static answer => answer.Id).Intersect(voters);

    private ReplicaId[] Alive => [.. Answering.Where(voter => voter.Zone == zone)];

    private ReplicaId[] Survivors => [.. Answering.Where(voter => voter.Zone != zone)];

    /// <summary>After an ordinary removal has failed, explains the alternative if the zone seems to be lost.</summary>
    public async Task SuggestAsync(CancellationToken cancellation)
    {
        if (Alive.Length < voters.Count(voter => voter.Zone == zone) && Survivors.Length > 0
            && await ReportAsync(cancellation) is null)
        {
            context.Error.WriteLine($"If zone {zone} is lost for good, make sure that its replicas stay stopped, "
                + $"and run `paxi leave {zone} --accept-loss --lock-ttl SECONDS`.");
            context.Error.WriteLine($"{LockTtlAdvice}.");
        }
    }

    /// <param name="epoch">The newest epoch.</param>
    /// <param name="print">Prints the epoch without the zone.</param>
    /// <returns>The exit status.</returns>
    public async Task<int> RunAsync(int lockSeconds, Epoch epoch, Action<Epoch> print, CancellationToken cancellation)
    {
        if (!voters.Any(voter => voter.Zone == zone))
        {
            // A mistyped zone number must not be reported as a successful removal.
            if (!cluster.Settings.Ids.Any(replica => replica.Zone == zone)
                && (Survivors.Length == 0 || await ReportAsync(cancellation) is not null))
            {
                throw new UsageException($"zone {zone} has no voter, and no replica reports that it was removed as "
                    + $"lost; the voters are {string.Join(", ", voters)}");
            }

            print(epoch);
            return End(ExitStatus.Good, $"zone {zone} has no voter, so there is nothing to remove");
        }

        // A partitioned zone may still acknowledge writes. The survivors cannot detect that, so it is checked here.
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
        var request = new ChangeRequest<Epoch>(cluster, AdminCalls.RemoveLostZone(zone, lockSeconds))
        {
            ResultIn = later => later.Voters.Intersect(voters).Any(voter => voter.Zone == zone) ? null : later,
            ExtraTime = TimeSpan.FromSeconds(2 * lockSeconds),
        };
        var result = await request.SendAsync(Survivors, cancellation);
        return result.Report(context, "leave", "repeat the command to continue", print);
    }

    /// <returns>Null if the report of possible data loss was printed; otherwise why there is none.</returns>
    private async Task<string?> ReportAsync(CancellationToken cancellation)
    {
        var answer = await MemberSubcommands.AskAsync(cluster, Survivors, AdminCalls.Loss(zone), cancellation);
        if (answer.Value is not { } report)
        {
            return answer.Problem;
        }

        context.Error.WriteLine(report.Text.TrimEnd());
        return null;
    }

    private int End(int status, string message)
    {
        context.Error.WriteLine($"{context.NameOf("leave")}: {message}");
        return status;
    }
}
