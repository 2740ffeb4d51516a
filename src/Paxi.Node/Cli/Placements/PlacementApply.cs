using System.Text.Json;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

// During an outage, a change of the rules or voters is refused if it would stop a prefix that still works.
//
// After a change, replicas start and join with either the old or the new file, and log a warning if it contradicts the
// cluster. A replica that failed during the first change must start once more with its old grid settings.

/// <summary>One run of <c>paxi placement apply</c>.</summary>
internal sealed class PlacementApply(CliContext context, IClusterAccess cluster, PlacementFile file)
{
    public const string WeakerOption = "--allow-weaker";

    public bool IsDryRun { get; init; }

    public bool AllowsWeaker { get; init; }

    public bool IsJson { get; init; }

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        var found = await ClusterPlacement.ReadAsync(cluster, cancellation);
        var (voters, current) = found.Status.Current.Read();
        var wanted = file.ApplyTo(current, voters);
        var pending = found.Status.Next?.Read() is { } next && next.Voters.SequenceEqual(voters)
            ? next.Placement
            : null;
        var rollsBack = pending is not null && found.Status.Stored && wanted == current;
        if (found.FindObstacle(endsChange: rollsBack || wanted == pending) is { } obstacle)
        {
            return Fail(ExitStatus.Failed, obstacle);
        }

        if (file.Homes is { } homes && !found.Homes.Match(homes.Zones))
        {
            context.Error.WriteLine($"warning: {PlacementFile.HomesNotApplied}");
        }

        var changes = rollsBack
            ? ["the change in progress is rolled back"]
            : Describe(current, wanted, found.Status.Stored);
        if (!IsDryRun && changes.Count == 0 && 2 * found.Drivers.Length <= voters.Length)
        {
            return Fail(ExitStatus.Undecided, $"only a minority of the voters ({string.Join(", ", found.Drivers)}) "
                + "confirms this placement, and the others may have changed it; try again when a majority answers");
        }

        if (IsDryRun || changes.Count == 0)
        {
            return Report(found.Status, changes, IsDryRun ? PlacedVoters.Of(voters, wanted) : null);
        }

        var result = await found.ChangeAsync(cluster, wanted, cancellation);
        return result.Report(
            context, PlacementSubcommand.Name, "run `paxi placement` to check", now => Report(now, changes, null));
    }

    /// <summary>A line for each difference; none if the cluster already has this placement.</summary>
    private List<string> Describe(Placement current, Placement wanted, bool isStored)
    {
        var changes = PrefixChange.Between(current, wanted);
        CheckDurability([.. changes.Where(static change => change.Weakens)]);
        List<string> lines = [.. changes.Select(static change => change.ToString())];
        if (current.NodeFaults != wanted.NodeFaults)
        {
            lines.Add($"all keys: fn = {current.NodeFaults ?? -1} -> fn = {wanted.NodeFaults ?? -1}");
        }

        if (!isStored)
        {
            lines.Add("first placement: the cluster stores it, and no longer takes it from the configuration");
        }

        return lines;
    }

    private void CheckDurability(PrefixChange[] weaker)
    {
        if (!AllowsWeaker && Array.Find(weaker, change => !file.StatesZoneFaults(change.Prefix)) is { } omitted)
        {
            throw new ConfigurationException(
                $"the file gives no fz for {omitted.Keys}, which would lower it from {omitted.Old.ZoneFaults} to "
                + $"{omitted.New.ZoneFaults}; list that prefix with its fz, or add {WeakerOption}");
        }

        foreach (var change in weaker)
        {
            context.Error.WriteLine($"warning: the file lowers the fz of {change.Keys} from {change.Old.ZoneFaults} "
                + $"to {change.New.ZoneFaults}, so their writes survive the loss of fewer zones");
        }
    }

    private int Report(PlacementStatus status, List<string> changes, PlacedVoters? proposal)
    {
        if (IsJson)
        {
            JsonLine.Print(context.Out, json =>
            {
                PlacementScreen.WriteJson(json, status);
                PlacementScreen.WriteJson(json, "proposed", proposal);
                json.WriteBoolean("changed", !IsDryRun && changes.Count > 0);
                json.WritePropertyName("changes");
                JsonSerializer.Serialize(json, changes);
            });
            return ExitStatus.Good;
        }

        foreach (var line in changes.DefaultIfEmpty("The cluster already has this placement.").Append(""))
        {
            context.Out.WriteLine(Styled.Wrap(context, line));
        }

        if (proposal is null)
        {
            PlacementScreen.Print(context, status);
        }
        else
        {
            PlacementScreen.PrintProposal(context, proposal);
        }

        return ExitStatus.Good;
    }

    private int Fail(int status, string reason)
    {
        context.Error.WriteLine($"{context.NameOf(PlacementSubcommand.Name)}: {reason}");
        return status;
    }
}
