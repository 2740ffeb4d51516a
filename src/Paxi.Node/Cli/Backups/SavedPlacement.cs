using System.Text.Json;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Node.Export;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary>The placement in a backup. A restore never applies it, because the target may have other zones.</summary>
internal sealed class SavedPlacement(Placement saved)
{
    /// <summary>The text of a file for <c>paxi placement apply</c>, in one line.</summary>
    public string Settings => FormattableString.Invariant(
        $"grid {{ fz = {saved.Default.ZoneFaultsText}, fn = {saved.NodeFaults ?? -1} }}, ")
        + $"placement = [{string.Join(", ", saved.Rules.Select(Show))}]";

    public static JsonElement? Encode(PlacementDocument? placement) =>
        placement is null ? null : JsonSerializer.SerializeToElement(placement, PlacementDocument.Json);

    /// <summary>Null if the file has none.</summary>
    /// <exception cref="InvalidDataException">It is not valid.</exception>
    public static SavedPlacement? Of(ExportSummary summary)
    {
        try
        {
            return summary.Origin?.Placement?.Deserialize<PlacementDocument>(PlacementDocument.Json) is { } document
                ? new(document.ToPlacement())
                : null;
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException)
        {
            throw new InvalidDataException($"the placement in its last line is not valid: {fault.Message}", fault);
        }
    }

    /// <param name="target">Null if the cluster reports none.</param>
    public void ReportDifferences(TextWriter output, Placement? target)
    {
        if (target is null && !saved.Rules.IsEmpty)
        {
            output.WriteLine($"warning: This cluster reports no placement rules. The backup has these: {Settings}");
        }

        if (target is null || target == saved)
        {
            return;
        }

        output.WriteLine("warning: The cluster keeps its placement, which differs from the file (backup -> cluster):");
        foreach (var change in PrefixChange.Between(saved, target))
        {
            output.WriteLine($"  {change}");
        }

        if (saved.NodeFaults != target.NodeFaults)
        {
            output.WriteLine($"  all keys: fn = {saved.NodeFaults ?? -1} -> fn = {target.NodeFaults ?? -1}");
        }

        output.WriteLine("To use that of the backup, save this line in a file, and run `paxi placement apply FILE`:");
        output.WriteLine($"  {Settings}");
    }

    private static string Show(PlacementRule rule) => $"{{ prefix = {SettingsLoader.Quote(rule.Prefix)}, "
        + (rule.Zones.IsEmpty ? "" : $"zones = [{string.Join(", ", rule.Zones)}], ")
        + $"fz = {rule.ZoneFaultsText} }}";
}
