using System.Text.Json;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary>Prints a placement with the guarantees of each prefix.</summary>
internal static class PlacementScreen
{
    public static void Print(CliContext context, PlacementStatus status)
    {
        var leases = status.OwnerLeases ? "enabled"
            : status.Stored ? "disabled by lease.duration = 0"
            : "disabled until the first `paxi placement apply`";
        context.Out.WriteLine(Styled.Wrap(context, $"epoch {status.Epoch}, owner leases are {leases}"));
        PrintTable(context, status.Current);
        if (status.Next is { } next)
        {
            Paragraph(context, "A change is in progress. Until it ends, requests also wait for the new quorums:");
            PrintTable(context, next);
        }

        PrintLegend(context, status.Current);
    }

    public static void PrintProposal(CliContext context, PlacedVoters proposal)
    {
        context.Out.WriteLine("This is a dry run, and nothing was changed. The placement would be:");
        PrintTable(context, proposal);
        PrintLegend(context, proposal);
    }

    public static void WriteJson(Utf8JsonWriter json, PlacementStatus status)
    {
        json.WriteString("outcome", "done");
        json.WriteNull("error");
        json.WriteNumber("epoch", status.Epoch);
        json.WriteBoolean("owner_leases", status.OwnerLeases);
        WriteJson(json, "current", status.Current);
        WriteJson(json, "next", status.Next);
    }

    public static void WriteJson(Utf8JsonWriter json, string name, PlacedVoters? side)
    {
        json.WritePropertyName(name);
        var value = side is null ? null : new
        {
            side.Placement.Fz,
            side.Placement.Fn,
            Rules = GuaranteesOf(side).Select(static one => new
            {
                one.Rule.Prefix,
                one.Zones,
                AllZones = one.Rule.Zones.IsEmpty,
                Fz = one.ZoneFaults,
                one.WriteZones,
                one.CreateZones,
                one.ZonesDown,
                one.ZonesLost,
                one.ReplicasDown,
            }),
        };
        JsonSerializer.Serialize(json, value, PlacementDocument.Json);
    }

    private static IEnumerable<RuleGuarantees> GuaranteesOf(PlacedVoters side)
    {
        var (voters, placement) = side.Read();
        return RuleGuarantees.Of(placement, voters);
    }

    private static void PrintTable(CliContext context, PlacedVoters side)
    {
        var table = new TextTable("prefix", "zones", "fz", "write", "create", "may be down", "may be lost");
        foreach (var one in GuaranteesOf(side))
        {
            table.Add(
                one.Rule.Prefix.Length == 0 ? "(default)" : ValueText.Escape(one.Rule.Prefix),
                one.Rule.Zones.IsEmpty ? "all" : string.Join(',', one.Rule.Zones), Answers.Number(one.ZoneFaults),
                Awaited(one, one.WriteZones), Awaited(one, one.CreateZones),
                Tolerated(one, one.ZonesDown), Tolerated(one, one.ZonesLost));
        }

        context.Out.WriteLine();
        table.Print(context);
    }

    private static void PrintLegend(CliContext context, PlacedVoters side)
    {
        var fn = side.Placement.Fn;
        Paragraph(context, "write, create: the zones that a request waits for" + (fn < 0 ? ", with a majority in each."
            : $". With fn = {fn}, a write needs all replicas but {fn} in each, and a create also at least {fn + 1}."));
        context.Out.WriteLine(Styled.Wrap(context, "may be down: every operation continues without these zones."));
        context.Out.WriteLine(Styled.Wrap(context, "may be lost: every acknowledged write survives their loss."));
    }

    private static string Awaited(RuleGuarantees rule, int count) =>
        count == rule.Zones.Length ? Named(rule.Zones) : count == 1 ? "owner's zone" : $"{count} zones";

    private static string Tolerated(RuleGuarantees rule, int count) => (rule.OtherZones, count) switch
    {
        ([], 0) => "none",
        ([], 1) => "any 1 zone",
        ([], _) => $"any {count} zones",
        (var others, 0) => Named(others),
        (var others, _) => $"{Named(others)} + any {count}",
    };

    private static string Named(ushort[] zones) => $"zone{(zones.Length == 1 ? "" : "s")} {string.Join(',', zones)}";

    private static void Paragraph(CliContext context, string text) =>
        context.Out.WriteLine($"\n{Styled.Wrap(context, text)}");
}
