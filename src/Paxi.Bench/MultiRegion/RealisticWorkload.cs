using Paxi.Bench.Workloads;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// Many keys with skewed popularity, which one region has written, as after a restore. Each region has an equal share.
/// </summary>
/// <param name="Keys">The total number of keys; at least one for each region.</param>
/// <param name="Periods">The number of equal parts of the load for which latencies are reported.</param>
internal sealed record RealisticWorkload(int Keys, int Periods)
{
    /// <summary>The percentage of the steps that create a key.</summary>
    public const int Creations = 2;

    /// <summary>The exponent of the Zipf distribution, as in YCSB.</summary>
    public const double Skew = 0.99;

    /// <summary>The number of concurrent writes while the keys are loaded.</summary>
    public const int Loaders = 512;

    /// <summary>The pause after the keys are loaded, in which both systems finish their background writes.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromSeconds(10);

    /// <summary>The distribution of key numbers within a region's share. Zones are numbered from 1.</summary>
    public KeyDistribution Popularity(int zone, int zones) => KeyDistribution.Of(new WorkloadSettings
    {
        K = (Keys + zones - zone) / zones,
        Distribution = "zipfian",
        ZipfianS = Skew,
        ZipfianV = 1,
    });
}
