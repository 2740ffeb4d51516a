using Akka.Configuration;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Configuration;

/// <summary>
/// The settings of a node that its section <c>akka</c> cannot change. With other values, Akka could end the actor
/// system of a replica that a quorum needs, cut it off for days, or keep it out of Akka.Cluster.
/// </summary>
internal static class FixedAkkaSettings
{
    private static readonly Dictionary<string, string> s_values = new()
    {
        ["akka.cluster.downing-provider-class"] = "Akka.Cluster.NoDowning, Akka.Cluster",
        ["akka.cluster.auto-down-unreachable-after"] = "off",
        ["akka.cluster.run-coordinated-shutdown-when-down"] = "off",
        ["akka.cluster.shutdown-after-unsuccessful-join-seed-nodes"] = "off",
        ["akka.cluster.min-nr-of-members"] = "1",
        ["akka.remote.prune-quarantine-marker-after"] = "1ms",

        // Any member can ask this one to leave the cluster, which always starts the coordinated shutdown.
        ["akka.coordinated-shutdown.terminate-actor-system"] = "off",
        ["akka.coordinated-shutdown.run-by-actor-system-terminate"] = "off",
        ["akka.coordinated-shutdown.exit-clr"] = "off",
    };

    public static Config Config { get; } = ConfigurationFactory.ParseString(
        string.Join('\n', s_values.Select(static pair => $"{pair.Key} = \"{pair.Value}\"")));

    /// <summary>One line for each of them that the file sets to another value.</summary>
    public static IEnumerable<string> WarningsFor(PaxiSettings settings) =>
        from pair in s_values
        where !settings.Akka.IsEmpty && settings.Akka.HasPath(pair.Key)
            && settings.Akka.GetString(pair.Key) is var set && (set is "false" or "no" ? "off" : set) != pair.Value
        select $"{pair.Key} is ignored, because Akka must not stop or isolate a replica; "
            + $"remove it from {settings.AkkaSource}";
}
