using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Configuration;

/// <summary>
/// Finds the keys of a file's section <c>akka</c> that have another value in a node's actor system. It compares the two
/// configurations, so it also covers the keys that Akka.Hosting sets.
/// </summary>
internal static class ReplacedAkkaSettings
{
    private const string Tcp = TransportCheck.Section;

    /// <summary>One line for each key, except those that <see cref="FixedAkkaSettings"/> reports.</summary>
    public static IEnumerable<string> WarningsFor(PaxiSettings settings, Config effective)
    {
        if (settings.Akka.IsEmpty)
        {
            return [];
        }

        var reported = Leaves("", FixedAkkaSettings.Config.Root).Select(static leaf => leaf.Key).ToHashSet();
        var applied = Leaves("akka", effective.GetValue("akka")).ToHashSet();
        return Leaves("", settings.Akka.Root)
            .Where(leaf => leaf.Text.Length > 0 && !applied.Contains(leaf))
            // The host name has its effect, although in another spelling.
            .Where(leaf => leaf.Key != $"{Tcp}.hostname" && !reported.Contains(leaf.Key))
            .Select(leaf => $"{leaf.Key} is ignored, because {ReasonFor(leaf.Key)} ({settings.AkkaSource})");
    }

    private static string ReasonFor(string key) => key switch
    {
        NodeFile.SeedsKey => "paxi.address or --join names this node's cluster; to join through seed nodes instead, "
            + $"list no other replica, and write them as akka.tcp://{PaxiSettings.SystemName}@HOST:PORT",
        "akka.cluster.roles" => "a node's roles follow from its replica ID; remove it",
        "akka.loglevel" => "the option --log-level sets it; remove it",
        "akka.loggers" or "akka.logger-formatter" or "akka.stdout-logger-class" =>
            "a node uses its own logger; remove it",
        $"{Tcp}.public-hostname" or $"{Tcp}.public-port" or $"{Tcp}.port" =>
            "paxi.address or --address gives this node's address; change the address there",
        _ => "a node sets it itself; remove it",
    };

    private static IEnumerable<(string Key, string Text)> Leaves(string path, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => Leaves($"{path}.{item.Key}".TrimStart('.'), item.Value))
        : [(path, string.Join(',', (HoconValues.ItemsOf(value) ?? [value]).Select(Normalize)))];

    private static string Normalize(HoconValue value) => value.GetString()?.Trim('[', ']').ToUpperInvariant() switch
    {
        null => "",
        "TRUE" or "YES" => "ON",
        "FALSE" or "NO" => "OFF",
        "WARNINGLEVEL" => "WARNING",
        "INFOLEVEL" => "INFO",
        var type when type.StartsWith("AKKA.CLUSTER.CLUSTERACTORREFPROVIDER", StringComparison.Ordinal) => "CLUSTER",
        var text => text,
    };
}
