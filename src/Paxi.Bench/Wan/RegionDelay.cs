using Paxi.TestKit.World;

namespace Paxi.Bench.Wan;

/// <summary>
/// Normally distributed one-way delays: half the round trip of a <see cref="RegionMatrix"/>, or half that of a local
/// network within a region for which the matrix has none.
/// </summary>
internal sealed record RegionDelay : DelayDistribution
{
    private readonly DelayDistribution[,] _delays;
    private readonly string _text;

    public RegionDelay(RegionMatrix matrix, WanDistances distances)
    {
        var count = matrix.Regions.Count;
        _text = $"the matrix {matrix.Name}";
        _delays = new DelayDistribution[count, count];
        for (var from = 0; from < count; from++)
        {
            var local = matrix[from, from] > 0 ? matrix[from, from] : distances.LocalRoundTrip;
            for (var to = 0; to < count; to++)
            {
                _delays[from, to] = from == to
                    ? Half(local, distances.LocalSigma * (local / distances.LocalRoundTrip))
                    : Half(matrix[from, to], distances.RemoteSigma);
            }
        }
    }

    public override long Sample(Random random, int fromZone = 0, int toZone = 0) => _delays[fromZone - 1, toZone - 1].Sample(random);

    public override string ToString() => _text;

    /// <summary>The two directions are independent, so the variance is halved as well.</summary>
    private static DelayDistribution Half(double milliseconds, double sigma) =>
        Normal(TimeSpan.FromMilliseconds(milliseconds / 2), TimeSpan.FromMilliseconds(sigma / Math.Sqrt(2)));
}

/// <summary>
/// The default local round-trip time and the jitter, in milliseconds. The defaults are from the model of the SIGMOD
/// 2019 paper, which has no jitter between regions.
/// </summary>
/// <param name="LocalRoundTrip">The mean round-trip time between two machines of one region.</param>
/// <param name="LocalSigma">Its standard deviation, which is scaled to the diagonal entry of a matrix.</param>
/// <param name="RemoteSigma">The standard deviation between regions.</param>
internal sealed record WanDistances(double LocalRoundTrip = 0.427, double LocalSigma = 0.0476, double RemoteSigma = 0);
