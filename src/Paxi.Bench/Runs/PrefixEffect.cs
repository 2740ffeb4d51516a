using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Actors.StateMachines;
using Paxi.Bench.Workloads;
using Paxi.Node.Common;
using Paxi.Node.UnversionedApi;

namespace Paxi.Bench.Runs;

/// <summary>Finds out whether a key prefix puts the keys of a load elsewhere than they would be without it.</summary>
internal static class PrefixEffect
{
    /// <param name="status">What a replica reports; null if none does, in which case the settings apply.</param>
    /// <param name="plain">The workload without the prefix.</param>
    /// <returns>A warning, or null if the placement is the same.</returns>
    public static string? Find(PaxiSettings settings, PlacementStatus? status, Workload plain, string prefix)
    {
        if (prefix.Length == 0)
        {
            return null;
        }

        foreach (var (what, placeOf) in Placements(settings, status))
        {
            var keys = Enumerable.Range(0, plain.Settings.K).Select(plain.Key);
            if (keys.FirstOrDefault(key => !Equals(placeOf(key), placeOf(prefix + key))) is { } moved)
            {
                return Warning($"the key {prefix}{moved} has another {what} than the key {moved}");
            }
        }

        // A hash spreads many equally popular keys in the same way with any prefix.
        return HashesKeys(settings) && plain.Settings.Distribution is not ("uniform" or "order")
            ? Warning($"{settings.Algorithm} places keys by their hash, so the popular keys may be at other replicas")
            : null;

        string Warning(string effect) => $"the prefix {prefix} changes the placement: {effect}. To measure the keys "
            + "without a prefix, and to overwrite them, pass --key-prefix \"\"";
    }

    private static IEnumerable<(string What, Func<string, object?> PlaceOf)> Placements(
        PaxiSettings settings, PlacementStatus? status)
    {
        if (Ranges(settings) is { } starts)
        {
            yield return ("range of paxi.partition",
                key => Math.Max(1, starts.Count(start => start <= new ObjectKey(key))));
        }

        if (KnownProtocols.Named(settings.Algorithm) is not { Promises.PlacementRules: true })
        {
            yield break;
        }

        if ((status?.Current.Read().Placement ?? PlacementSettings.ForBootstrap(settings.Section)) is { } placement)
        {
            yield return ("placement rule", placement.RuleOf);
        }

        // Replicas share this setting with their clients.
        var homes = HomeZones.Read(settings.Section);
        yield return ("home zone", key => homes.ZoneOf(Encoding.UTF8.GetBytes(key)));
    }

    /// <summary>The first key of each range of <c>kpaxos</c>; null if keys are not assigned by range.</summary>
    private static ObjectKey[]? Ranges(PaxiSettings settings)
    {
        var text = settings.Section.GetString("partition") ?? "";
        return settings.Algorithm == "kpaxos" && text is not ("" or "hash")
            ? [.. text.Split(',').Select(static range => new ObjectKey(range.Split(':', 2)[^1].Trim()))]
            : null;
    }

    private static bool HashesKeys(PaxiSettings settings) =>
        settings.Algorithm is "kpaxos" or "paxos_groups" or "dynamo" && Ranges(settings) is null;
}
