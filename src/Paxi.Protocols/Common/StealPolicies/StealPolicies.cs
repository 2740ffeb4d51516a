using System.Globalization;
using Akka.Configuration;
using Paxi.Actors;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Common;

/// <summary>Makes policies from their name and threshold.</summary>
/// <param name="Name">As in <c>paxi.steal.policy</c>.</param>
/// <param name="Least">The smallest threshold.</param>
/// <param name="Most">The largest threshold.</param>
/// <param name="Create">Creates the policy from the threshold; null if objects never move.</param>
internal sealed record StealPolicyDefinition(
    string Name, double Least, double Most, Func<double, IStealPolicy>? Create);

/// <summary>The list of all steal policies.</summary>
internal static class StealPolicies
{
    /// <summary>The policy <c>majority</c>, with each request divided by the total request rate of its zone.</summary>
    internal const string Share = "share";

    public static IReadOnlyList<StealPolicyDefinition> All { get; } =
    [
        new("null", 0, 1e6, null),
        new("immediate", 0, 1e6, static _ => new ImmediatePolicy()),
        new("consecutive", 1, 1e6, static threshold => new ConsecutivePolicy((int)threshold)),
        new("majority", 0.001, 1e6, static threshold => new MajorityPolicy(TimeSpan.FromSeconds(threshold))),
        new("ema", 0.001, 1, static threshold => new EmaPolicy(threshold)),
        new(Share, 0.001, 1e6, static threshold => new MajorityPolicy(TimeSpan.FromSeconds(threshold))),
    ];

    /// <returns>A factory for the policy of an object; null if objects never move.</returns>
    /// <exception cref="ArgumentException">There is no such policy, or the threshold is out of its range.</exception>
    public static Func<IStealPolicy>? Find(string name, double threshold) => Find(name, threshold, "steal.");

    /// <summary>Finds the policy from the keys <c>policy</c> and <c>threshold</c> under that prefix.</summary>
    internal static Func<IStealPolicy>? Read(Config paxi, string prefix) =>
        Find(ReadName(paxi, prefix), Number(paxi, $"{prefix}threshold", 0, 1e6), prefix);

    /// <summary>Reads the key <c>policy</c> under that prefix. HOCON reads the word null as no value.</summary>
    /// <exception cref="ArgumentException">There is no such policy.</exception>
    internal static string ReadName(Config paxi, string prefix) =>
        string.IsNullOrEmpty(paxi.GetString($"{prefix}policy"))
            ? "null"
            : Word(paxi, $"{prefix}policy", [.. All.Select(static policy => policy.Name)]);

    private static Func<IStealPolicy>? Find(string name, double threshold, string prefix)
    {
        foreach (var policy in All)
        {
            if (policy.Name == name)
            {
                if (!(threshold >= policy.Least && threshold <= policy.Most))
                {
                    throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                        $"paxi.{prefix}threshold = {threshold}; with policy = {name} it must be from {policy.Least} to "
                            + $"{policy.Most}"));
                }

                return policy.Create is { } create ? () => create(threshold) : null;
            }
        }

        throw new ArgumentException(
            $"paxi.{prefix}policy = {name}; it must be one of: {string.Join(", ", All.Select(policy => policy.Name))}");
    }
}

/// <summary>Moves the object on every request.</summary>
internal sealed class ImmediatePolicy : IStealPolicy
{
    public bool Hit(ReplicaId asked, TimeSpan now) => true;
}

/// <summary>Moves the object after a number of consecutive requests from the same zone.</summary>
internal sealed class ConsecutivePolicy(int threshold) : IStealPolicy
{
    private ushort _zone;
    private int _hits;

    public bool Hit(ReplicaId asked, TimeSpan now)
    {
        _hits = asked.Zone == _zone ? Math.Min(_hits + 1, threshold) : 1;
        _zone = asked.Zone;
        return _hits >= threshold;
    }
}

/// <summary>
/// Moves the object to the zone that sent more than half of the requests in an interval. The decision is made at the
/// first request after the interval's end, which starts the next interval (WPaxos, section 5: majority-zone migration).
/// </summary>
internal sealed class MajorityPolicy(TimeSpan interval) : IStealPolicy
{
    private readonly List<(ushort Zone, double Hits)> _zones = [];
    private TimeSpan? _since;
    private double _total;
    private ushort? _majority;

    public bool Hit(ReplicaId asked, TimeSpan now) => Hit(asked, now, weight: 1);

    /// <summary>A request that counts as <paramref name="weight"/> requests.</summary>
    public bool Hit(ReplicaId asked, TimeSpan now, double weight)
    {
        _since ??= now;
        if (now - _since >= interval)
        {
            _majority = null;
            foreach (var (zone, hits) in _zones)
            {
                if (2 * hits > _total)
                {
                    _majority = zone;
                }
            }

            _zones.Clear();
            (_since, _total) = (now, 0);
        }

        Count(asked.Zone, weight);
        return _majority == asked.Zone;
    }

    private void Count(ushort zone, double weight)
    {
        _total += weight;
        for (var index = 0; index < _zones.Count; index++)
        {
            if (_zones[index].Zone == zone)
            {
                _zones[index] = (zone, _zones[index].Hits + weight);
                return;
            }
        }

        _zones.Add((zone, weight));
    }
}

/// <summary>
/// Moves the object to the zone whose share of the requests, as an exponential moving average, is above one half.
/// </summary>
/// <param name="alpha">The weight of the last request, above 0 and up to 1.</param>
internal sealed class EmaPolicy(double alpha) : IStealPolicy
{
    private readonly List<(ushort Zone, double Share)> _zones = [];

    public bool Hit(ReplicaId asked, TimeSpan now)
    {
        var share = -1.0;
        for (var index = 0; index < _zones.Count; index++)
        {
            var (zone, old) = _zones[index];
            var next = (old * (1 - alpha)) + (zone == asked.Zone ? alpha : 0);
            _zones[index] = (zone, next);
            share = zone == asked.Zone ? next : share;
        }

        if (share < 0)
        {
            share = alpha;
            _zones.Add((asked.Zone, share));
        }

        return share > 0.5;
    }
}
