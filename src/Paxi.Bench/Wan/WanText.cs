using System.Globalization;
using System.Text.Json.Nodes;
using Paxi.Bench.Measurement;
using Paxi.Bench.Results;
using Paxi.Node.Common;

namespace Paxi.Bench.Wan;

/// <summary>Formats the results of an experiment as text and as JSON.</summary>
internal static class WanText
{
    public static string Of(WanResult result)
    {
        var lines = new List<string> { ReportWriter.Text(result.Run.Report, result.Run.Title) };
        foreach (var zone in result.Run.Zones)
        {
            lines.Add(Line(zone.Name, All(zone)));
            foreach (var operation in Enum.GetValues<WanOperation>())
            {
                if (WanLatencies.Of(result.Samples, zone.Zone - 1, operation) is { } latencies)
                {
                    lines.Add(Line($"  {WanLatencies.NameOf(operation)}", latencies));
                }
            }
        }

        lines.Add(string.Create(CultureInfo.InvariantCulture,
            $"  moved      {ValueText.Counted(result.Forwarded, "command")} forwarded, "
            + $"{ValueText.Counted(result.Steals, "steal")}, {ValueText.Counted(result.Messages, "message")} "
            + $"({result.Bytes / 1e6:N1} MB)"));
        if (result.Run.Ownership.Count > 0)
        {
            var last = result.Run.Ownership[^1].At;
            lines.Add("  owners     " + string.Join("  ", result.Run.Ownership.Where(sample => sample.At == last)
                .Select(sample => $"{result.Settings.Matrix.Regions[sample.Zone - 1]} {sample.Objects}")));
        }

        lines.Add($"  trace      {result.TraceHash}");
        return string.Join(Environment.NewLine, lines);
    }

    public static JsonObject Json(WanResult result)
    {
        var json = (JsonObject)JsonNode.Parse(ReportWriter.Json(result.Run.Report))!;
        json["matrix"] = result.Settings.Matrix.Name;
        json["seed"] = result.Settings.Seed;
        json["forwarded"] = result.Forwarded;
        json["steals"] = result.Steals;
        json["messages"] = result.Messages;
        json["bytes"] = result.Bytes;
        json["trace_hash"] = result.TraceHash;
        json["regions"] = new JsonArray([.. result.Run.Zones.Select(zone => Region(zone, result.Samples))]);
        json["owners"] = new JsonArray([.. result.Run.Ownership.Select(sample => (JsonNode)new JsonObject
        {
            ["at"] = sample.At,
            ["region"] = result.Settings.Matrix.Regions[sample.Zone - 1],
            ["objects"] = sample.Objects,
        })]);
        return json;
    }

    private static WanLatencies All(ZoneLatency zone) =>
        new(zone.Latencies.TotalCount, LatencySummary.Of(zone.Latencies));

    private static string Line(string name, WanLatencies latencies)
    {
        var (count, times) = latencies;
        return $"  {name,-11}{ReportWriter.Percentiles(times.Measured)}  ({ValueText.Counted(count, "operation")})";
    }

    private static JsonObject Region(ZoneLatency zone, WanSamples samples)
    {
        var json = Json(All(zone));
        json.Insert(0, "name", zone.Name);
        foreach (var operation in Enum.GetValues<WanOperation>())
        {
            json[WanLatencies.NameOf(operation)] =
                WanLatencies.Of(samples, zone.Zone - 1, operation) is { } latencies ? Json(latencies) : null;
        }

        return json;
    }

    private static JsonObject Json(WanLatencies latencies) => new()
    {
        ["ops"] = latencies.Count,
        ["mean"] = latencies.Summary.Mean,
        ["p50"] = latencies.Summary.P50,
        ["p95"] = latencies.Summary.P95,
        ["p99"] = latencies.Summary.P99,
        ["max"] = latencies.Summary.Max,
    };
}
