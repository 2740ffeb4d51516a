using System.Text.Json.Nodes;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Wan;

/// <summary>The summary of one compared run. It omits the samples and the history, which can be large.</summary>
/// <param name="Candidate">The label, which is unique in the comparison.</param>
/// <param name="Value">The value of <c>--over</c>, or null without that option.</param>
/// <param name="Folder">The name of the folder with the run's own report.</param>
internal sealed record WanPoint(
    string Candidate, double? Value, string Folder, LoadReport Report, long Forwarded, long Steals, long Messages,
    IReadOnlyList<(string Region, WanOperation Operation, WanLatencies? Latencies)> Rows, JsonObject Json)
{
    public static WanPoint Of(string candidate, double? value, string folder, WanResult result) => new(
        candidate, value, folder, result.Run.Report, result.Forwarded, result.Steals, result.Messages,
        [
            .. from operation in Enum.GetValues<WanOperation>()
               from region in result.Settings.Matrix.Regions.Index()
               let name = result.Settings.Matrix.FullNameOf(region.Index)
               select (name, operation, WanLatencies.Of(result.Samples, region.Index, operation)),
        ],
        WanText.Json(result));

    public WanLatencies? Find(string region, WanOperation operation) =>
        Rows.FirstOrDefault(row => row.Region == region && row.Operation == operation).Latencies;
}
