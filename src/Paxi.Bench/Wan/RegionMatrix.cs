using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;
using BuiltIn = Paxi.Node.Configuration.Regions;

namespace Paxi.Bench.Wan;

/// <summary>
/// Regions and the round trips between them, in milliseconds. A diagonal entry is the round trip between two machines
/// of that region, or 0 if it is unknown.
/// </summary>
internal sealed class RegionMatrix
{
    /// <summary>The maximum number of regions. Each region is one zone, numbered from 1.</summary>
    public const int MaxRegions = 16;

    private const double MaxRoundTrip = 10_000;

    /// <summary>
    /// Tokyo, California, Ohio, Virginia and Ireland, from published figures; the matrix of <c>paxi up --regions</c>.
    /// </summary>
    public static readonly RegionMatrix Composite = new("composite", BuiltIn.AllCodes, BuiltIn.AllRoundTrips);

    /// <summary>
    /// Virginia, Oregon, California, Ireland and Japan, measured in 2018 by an author of the SIGMOD 2019 Paxi paper.
    /// </summary>
    public static readonly RegionMatrix Ppm = new("ppm", ["VA", "OR", "CA", "IR", "JP"], new double[,]
    {
        { 0, 86, 65, 80, 156 },
        { 86, 0, 28, 154, 131 },
        { 65, 28, 0, 137, 115 },
        { 80, 154, 137, 0, 218 },
        { 156, 131, 115, 218, 0 },
    });

    private readonly double[,] _milliseconds;

    /// <exception cref="ArgumentException">The matrix is not square, or has an invalid time.</exception>
    public RegionMatrix(string name, IReadOnlyList<string> regions, double[,] milliseconds)
    {
        (Name, Regions, _milliseconds) = (name, regions, milliseconds);
        Check();
    }

    public string Name { get; }

    /// <summary>The names of the regions. The first is zone 1.</summary>
    public IReadOnlyList<string> Regions { get; }

    /// <summary>
    /// The round trip between two regions, by index from 0. A round trip crosses both directions wherever it starts,
    /// so the entries of a pair are two measurements of the same time, and this is their mean.
    /// </summary>
    public double this[int from, int to] => (_milliseconds[from, to] + _milliseconds[to, from]) / 2;

    /// <exception cref="ArgumentException">The region is unknown. The message lists the valid ones.</exception>
    public int IndexOf(string region)
    {
        for (var index = 0; index < Regions.Count; index++)
        {
            if (Regions[index] == region)
            {
                return index;
            }
        }

        throw Unknown(region, Name, Regions);
    }

    /// <summary>Returns a matrix of only these regions, in this order.</summary>
    /// <exception cref="ArgumentException">A region is unknown.</exception>
    public RegionMatrix Take(params IReadOnlyList<string> regions)
    {
        var taken = new double[regions.Count, regions.Count];
        for (var from = 0; from < regions.Count; from++)
        {
            for (var to = 0; to < regions.Count; to++)
            {
                taken[from, to] = this[IndexOf(regions[from]), IndexOf(regions[to])];
            }
        }

        return new RegionMatrix($"{Name} {string.Join(',', regions)}", regions, taken);
    }

    /// <summary>The name of a region for reports. The composite matrix identifies its regions by letters.</summary>
    internal string FullNameOf(int region) => Name.Split(' ')[0] == Composite.Name
        ? BuiltIn.Parse(string.Join(',', Composite.Regions)).Names[Composite.IndexOf(Regions[region])]
        : Regions[region];

    /// <summary>The round trips from a region to all others, the nearest first.</summary>
    public IReadOnlyList<double> Nearest(int from) => [.. Enumerable.Range(0, Regions.Count).Where(to => to != from).Select(to => this[from, to]).Order()];

    /// <summary>
    /// Returns a built-in matrix by name, or reads a file. CSV has a header of region names and a named row for each
    /// region; columns of remarks and <c>#</c> lines are ignored. HOCON (<c>.hocon</c>, <c>.conf</c>, <c>.json</c>) has
    /// <c>regions = [A, B]</c> and <c>rtt { A { B = 60 } }</c>, with each pair in one or both directions.
    /// </summary>
    /// <param name="selected">
    /// The regions to use, in this order, or null for all. The limits and checks apply only to these.
    /// </param>
    /// <exception cref="ArgumentException">There is no such matrix, or the file is invalid.</exception>
    public static RegionMatrix Find(string name, IReadOnlyList<string>? selected = null)
    {
        if (selected is { Count: 0 or > MaxRegions })
        {
            throw new ArgumentException($"--regions names {selected.Count} regions; expected 1 to {MaxRegions}");
        }

        var matrix = Load(name, selected);
        return selected is null ? matrix : matrix.Take(selected);
    }

    private static RegionMatrix Load(string name, IReadOnlyList<string>? selected)
    {
        foreach (var matrix in new[] { Composite, Ppm })
        {
            if (matrix.Name == name)
            {
                return matrix;
            }
        }

        if (!File.Exists(name))
        {
            throw new ArgumentException(
                $"--matrix is '{name}'; expected {Composite.Name}, {Ppm.Name}, or an existing HOCON or CSV file");
        }

        try
        {
            var text = TextFile.Read(name);
            return Path.GetExtension(name).ToUpperInvariant() is ".HOCON" or ".CONF" or ".JSON"
                ? FromHocon(name, text, selected)
                : FromCsv(name, text, selected);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or TextException)
        {
            throw new ArgumentException($"{name}: {fault.Message.ReplaceLineEndings(" ")}", fault);
        }
    }

    /// <summary>See <see cref="Find"/>.</summary>
    public static RegionMatrix FromCsv(string name, string text, IReadOnlyList<string>? selected = null)
    {
        var (regions, milliseconds) = MatrixCsv.Read(name, text, selected);
        return new RegionMatrix(name, regions, milliseconds);
    }

    /// <summary>See <see cref="Find"/>.</summary>
    public static RegionMatrix FromHocon(string name, string text, IReadOnlyList<string>? selected = null)
    {
        Config config;
        try
        {
            config = HoconText.Parse(name, text);
        }
        catch (Actors.Configuration.ConfigurationException fault)
        {
            throw new ArgumentException(fault.Message, fault);
        }

        string[] listed = [.. config.GetStringList("regions", [])];
        if (Array.Exists(listed, string.IsNullOrEmpty))
        {
            throw new ArgumentException($"{name}: regions must be a list of names, such as [A, B]");
        }

        if (selected?.Except(listed).FirstOrDefault() is { } unknown)
        {
            throw Unknown(unknown, name, listed);
        }

        var regions = Array.FindAll(listed, region => selected?.Contains(region) ?? true);
        RequireCount(name, regions.Length);
        var trips = RoundTrips(name, config, regions, hasOthers: regions.Length < listed.Length);
        var matrix = new double[regions.Length, regions.Length];
        for (var from = 0; from < regions.Length; from++)
        {
            for (var to = 0; to < regions.Length; to++)
            {
                matrix[from, to] = trips.TryGetValue($"{regions[from]}.{regions[to]}", out var trip)
                    || trips.TryGetValue($"{regions[to]}.{regions[from]}", out trip) || from == to
                    ? trip
                    : throw new ArgumentException(
                        $"{name}: rtt.{regions[from]}.{regions[to]} is missing; set it to the round-trip time in ms");
            }
        }

        return new RegionMatrix(name, regions, matrix);
    }

    internal static double Number(string name, string text) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value)
            ? value
            : throw new ArgumentException($"{name}: '{text}' is not a round-trip time in ms");

    /// <summary>Call this before any work that grows with the square of the count.</summary>
    internal static void RequireCount(string name, int regions)
    {
        if (regions > MaxRegions)
        {
            throw new ArgumentException(
                $"{name}: it has {regions} regions; the limit is {MaxRegions}, so select some with --regions A,B,C");
        }
    }

    /// <summary>The first names, for a message.</summary>
    internal static string ListOf(IReadOnlyList<string> regions) =>
        string.Join(", ", regions.Take(MaxRegions)) + (regions.Count > MaxRegions ? ", …" : "");

    private static ArgumentException Unknown(string region, string name, IReadOnlyList<string> regions) =>
        new($"region {region} is not in the matrix {name}; its regions are {ListOf(regions)}");

    /// <summary>The values below <c>rtt</c> that are between two of the regions, by their paths.</summary>
    /// <param name="hasOthers">Whether the file has further regions. If not, any other value is an error.</param>
    private static Dictionary<string, double> RoundTrips(string name, Config config, string[] regions, bool hasOthers)
    {
        var pairs = regions.SelectMany(from => regions.Select(to => $"{from}.{to}")).ToHashSet(StringComparer.Ordinal);
        var trips = new Dictionary<string, double>(StringComparer.Ordinal);
        if (config.HasPath("rtt") && regions.Length > 0)
        {
            Add("rtt", config.GetValue("rtt"));
        }

        return trips;

        void Add(string path, HoconValue value)
        {
            if (value.IsObject())
            {
                foreach (var (key, inner) in value.GetObject().Items)
                {
                    Add($"{path}.{key}", inner);
                }
            }
            else if (path.Split('.', 2) is [_, var pair] && pairs.Contains(pair))
            {
                trips[pair] = Number($"{name}: {path}", value.GetString() ?? "");
            }
            else if (!hasOthers)
            {
                throw new ArgumentException(
                    $"{name}: {path} does not name two of the regions, which are {string.Join(", ", regions)}");
            }
        }
    }

    private void Check()
    {
        if (Regions.Count is 0 or > MaxRegions || Regions.Distinct(StringComparer.Ordinal).Count() != Regions.Count)
        {
            throw new ArgumentException($"{Name} has {Regions.Count} regions, {string.Join(", ", Regions)}; "
                + $"expected 1 to {MaxRegions} regions with distinct names");
        }

        if (_milliseconds.GetLength(0) != Regions.Count || _milliseconds.GetLength(1) != Regions.Count)
        {
            throw new ArgumentException($"{Name} has {Regions.Count} regions and a matrix of {_milliseconds.GetLength(0)} by {_milliseconds.GetLength(1)}");
        }

        for (var from = 0; from < Regions.Count; from++)
        {
            for (var to = 0; to < Regions.Count; to++)
            {
                var trip = _milliseconds[from, to];
                if (!(trip >= 0 && trip <= MaxRoundTrip))
                {
                    throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                        $"{Name}: {Regions[from]} to {Regions[to]} is {trip} ms; expected 0 to {MaxRoundTrip}"));
                }

                // Such a zero stands for a missing measurement, and the mean would halve the round trip.
                if (trip > 0 && _milliseconds[to, from] == 0)
                {
                    throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                        $"{Name}: {Regions[from]} to {Regions[to]} is {trip} ms, but {Regions[to]} to {Regions[from]} "
                        + $"is 0 ms; if only one direction was measured, write its time in both"));
                }
            }
        }
    }
}
