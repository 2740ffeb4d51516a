using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>
/// Warns if a removal has lowered the fault tolerance that the cluster has while all voters run, or leaves a zone that
/// could not be replaced.
/// </summary>
/// <param name="staying">The voters that answer and are not removed.</param>
internal sealed class ToleranceWarning(CliContext context, AdminClient admin, ReplicaAddress[] staying)
{
    /// <param name="remove">Performs the removal, and returns the exit status.</param>
    public async Task<int> AroundAsync(
        ImmutableArray<ReplicaId> voters, ReplicaId[] removed, Func<Task<int>> remove, CancellationToken cancellation)
    {
        var settings = (await VoterSettings.ReadAsync(staying, admin, cancellation)).Newest;
        if (settings is null || KnownProtocols.Named(settings.Algorithm) is not { } protocol)
        {
            return await remove();
        }

        var before = await ReadAsync(protocol, settings, voters, cancellation);
        var status = await remove();
        if (status == ExitStatus.Good)
        {
            // The removal of a lost zone can change the rules. An interrupt must not hide that it has succeeded.
            var left = voters.RemoveRange(removed);
            var after = await ReadAsync(protocol, settings, left, CancellationToken.None);
            Print(before, after);
            if (IrreplaceableZones.Find(protocol, left, after) is { } zones)
            {
                context.Error.WriteLine($"warning: {zones.Warning}");
            }
        }

        return status;
    }

    private void Print(FaultTolerance[] before, FaultTolerance[] after)
    {
        var lowered = from rule in after
                      join earlier in before on rule.Prefix equals earlier.Prefix
                      where rule.IsBelow(earlier)
                      group rule by $"{rule.Description} (before: {earlier.Description})";
        foreach (var alike in lowered)
        {
            context.Error.WriteLine($"warning: the fault tolerance{QuorumCheck.Scope(alike, after)} is now "
                + $"{alike.Key}; add voters to restore it");
        }
    }

    /// <summary>Empty if another change has overtaken this one, so that the rules do not fit these voters.</summary>
    private async Task<FaultTolerance[]> ReadAsync(
        IProtocol protocol, PaxiSettings settings, ImmutableArray<ReplicaId> voters, CancellationToken cancellation)
    {
        var answers = protocol.Promises.PlacementRules
            ? await Task.WhenAll(staying.Select(one => admin.AskAsync(one, AdminCalls.Placement, cancellation)))
            : [];
        var placement = answers.Select(static answer => answer.Value)
            .MaxBy(static status => status?.Epoch)?.Current.Read().Placement;
        return FaultTolerance.AtBest(protocol, settings.Section, voters, placement);
    }
}
