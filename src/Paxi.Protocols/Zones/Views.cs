using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Zones;

/// <summary>
/// Where each object is served, as far as this replica knows. It is the owners role's copy of the rows (one record per
/// object) of the replica's two groups: that of its zone, and the "wide" group of all replicas.
/// </summary>
/// <param name="here">The replica's zone.</param>
internal sealed class Views(int here, ZoneRules rules)
{
    private Dictionary<ObjectKey, Row> _wide = [];
    private Dictionary<ObjectKey, Row> _local = [];

    /// <summary>The number of objects that each group serves, according to the wide group.</summary>
    public SortedDictionary<int, long> Counts { get; } = [];

    /// <summary>Counts the objects that moved to this zone in the last minute.</summary>
    public MinuteWindow Arrivals { get; } = new();

    public View this[ObjectKey key] => new(
        key, here, _wide.GetValueOrDefault(key) ?? rules.FirstRow(ZoneRules.Wide), _local.GetValueOrDefault(key) ?? Row.Unknown);

    public void Take(RowsChanged changed, TimeSpan now)
    {
        foreach (var (key, row) in changed.Rows)
        {
            if (changed.Group != ZoneRules.Wide)
            {
                _local[key] = row;
                continue;
            }

            if (_wide.TryGetValue(key, out var before))
            {
                Counts[before.Zone]--;
                if (row.Zone == here && before.Zone != here)
                {
                    Arrivals.Add(now);
                }
            }

            Count(_wide[key] = row);
        }
    }

    public void Take(RowsRestored restored)
    {
        if (restored.Group != ZoneRules.Wide)
        {
            _local = restored.Rows;
            return;
        }

        _wide = restored.Rows;
        Counts.Clear();
        foreach (var row in _wide.Values)
        {
            Count(row);
        }
    }

    private void Count(Row row) => Counts[row.Zone] = Counts.GetValueOrDefault(row.Zone) + 1;
}
