using System.Diagnostics.Metrics;
using System.Globalization;

namespace Paxi.Actors.Replicas;

/// <summary>A counter that appears both in a role's status and in the metrics.</summary>
internal sealed class RoleCounter(Counter<long> metric, ReplicaId replica)
{
    private readonly KeyValuePair<string, object?> _tag = new("replica", replica.ToString());
    private long _count;

    /// <summary>Increases the counter.</summary>
    public void Add(long count = 1)
    {
        _count += count;
        metric.Add(count, _tag);
    }

    public override string ToString() => _count.ToString(CultureInfo.InvariantCulture);
}
