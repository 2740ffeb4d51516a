using System.Collections.Immutable;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Configuration;

/// <summary>
/// The geographic regions whose latencies a local cluster emulates. Zone 1 is in the first region, and so on.
/// </summary>
internal sealed class Regions
{
    private static readonly (string Code, string Name)[] s_all =
        [("T", "Tokyo"), ("C", "California"), ("O", "Ohio"), ("V", "Virginia"), ("I", "Ireland")];

    /// <summary>
    /// Round trips in milliseconds. C-O, O-V and V-C are from the text of WPaxos (TPDS 2020). C-T, V-I, V-T, C-I and
    /// I-T are means that its authors measured in 2018. O-I is from SDPaxos (SoCC 2018), table 1. O-T is set to V-T.
    /// </summary>
    private static readonly double[,] s_roundTrips =
    {
        { 0, 115, 156, 156, 218 },
        { 115, 0, 49, 60, 137 },
        { 156, 49, 0, 11, 84 },
        { 156, 60, 11, 0, 80 },
        { 218, 137, 84, 80, 0 },
    };

    /// <summary>The row of the matrix for each zone.</summary>
    private readonly int[] _rows;

    private Regions(int[] rows) => _rows = rows;

    /// <summary>The codes of the built-in matrix, in the order of its rows.</summary>
    public static IReadOnlyList<string> AllCodes { get; } = [.. s_all.Select(static region => region.Code)];

    /// <summary>A copy of the built-in matrix, in milliseconds.</summary>
    public static double[,] AllRoundTrips => (double[,])s_roundTrips.Clone();

    /// <summary>The codes with their names, for help and errors.</summary>
    public static string Choices => string.Join(", ", s_all.Select(static region => $"{region.Code} ({region.Name})"));

    public int Count => _rows.Length;

    /// <summary>The name of each zone's region, such as "Ohio".</summary>
    public IReadOnlyList<string> Names => [.. _rows.Select(static row => s_all[row].Name)];

    /// <summary>A row for each zone, with its round trip to each zone.</summary>
    public ImmutableArray<ImmutableArray<int>> RoundTripMilliseconds =>
        [.. _rows.Select(row => _rows.Select(to => (int)s_roundTrips[row, to]).ToImmutableArray())];

    /// <summary>Reads the value of <c>--regions</c>, such as <c>C,O,V</c>.</summary>
    /// <exception cref="ConfigurationException">A region is unknown or repeated, or there is only one.</exception>
    public static Regions Parse(string text)
    {
        var rows = new List<int>();
        foreach (var word in text.Split(',', StringSplitOptions.TrimEntries))
        {
            var row = RowOf(word);
            if (row < 0)
            {
                throw new ConfigurationException(
                    $"--regions: there is no region '{word.ReplaceLineEndings(" ")}'; choose from {Choices}");
            }

            if (rows.Contains(row))
            {
                throw new ConfigurationException($"--regions has {s_all[row].Name} twice; name each region once");
            }

            rows.Add(row);
        }

        return rows.Count > 1
            ? new Regions([.. rows])
            : throw new ConfigurationException("--regions needs at least two regions, with commas, as in C,O,V");
    }

    /// <summary>The zone of a region, by its code or name; null if it is not among these.</summary>
    public int? ZoneOf(string region) => Array.IndexOf(_rows, RowOf(region)) is >= 0 and var index ? index + 1 : null;

    /// <summary>The round trip between two zones, numbered from 1. It is zero for a zone without a region.</summary>
    public TimeSpan RoundTrip(int fromZone, int toZone) => Has(fromZone) && Has(toZone)
        ? TimeSpan.FromMilliseconds(s_roundTrips[_rows[fromZone - 1], _rows[toZone - 1]])
        : TimeSpan.Zero;

    /// <summary>Checks that the cluster has one zone for each region.</summary>
    /// <exception cref="ConfigurationException">It has other zones.</exception>
    public void Check(PaxiSettings settings)
    {
        int[] zones = [.. settings.Ids.Select(static id => (int)id.Zone).Distinct().Order()];
        if (!zones.SequenceEqual(Enumerable.Range(1, Count)))
        {
            throw new ConfigurationException(
                $"--regions needs the zones 1 to {Count}, but {settings.Source} has {string.Join(", ", zones)}; "
                + "name one region for each zone, or start a new cluster with --nodes 3 --data NEW_DIRECTORY");
        }
    }

    private static int RowOf(string word) => Array.FindIndex(s_all, region =>
        word.Equals(region.Code, StringComparison.OrdinalIgnoreCase)
        || word.Equals(region.Name, StringComparison.OrdinalIgnoreCase));

    private bool Has(int zone) => zone >= 1 && zone <= Count;
}
