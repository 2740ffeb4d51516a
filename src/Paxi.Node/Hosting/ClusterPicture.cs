namespace Paxi.Node.Hosting;

/// <summary>One node's view of Akka.Cluster. Each node is identified by its address and its incarnation UID.</summary>
/// <param name="Heard">The members that it reaches, with itself; none while it is in no cluster.</param>
/// <param name="Silent">The other members.</param>
/// <param name="Removed">Those that it has seen removed. Releases up to 0.5.0 rejoin if they are among them.</param>
internal sealed record ClusterPicture(string Self, string[] Heard, string[] Silent, string[] Removed)
{
    /// <summary>Releases up to 0.5.0 read exactly four lines, and ignore this word in the last one.</summary>
    private const string UptimePrefix = "uptime=";

    /// <summary>How long the node has been running, in seconds. Releases up to 0.5.0 do not report it.</summary>
    public long Uptime { get; init; } = long.MaxValue;

    /// <summary>Returns null if the text is malformed.</summary>
    public static ClusterPicture? Parse(string text) => text.Split('\n') is [var self, var heard, var silent, var removed]
        ? new ClusterPicture(self, Names(heard), Names(silent), Names(removed))
        {
            Uptime = long.TryParse(removed.Split(UptimePrefix)[^1], out var uptime) ? uptime : long.MaxValue,
        }
        : null;

    public string ToText() =>
        $"{Self}\n{string.Join(' ', Heard)}\n{string.Join(' ', Silent)}\n{string.Join(' ', Removed)} "
        + $"{UptimePrefix}{Uptime}";

    /// <summary>
    /// The member that most pictures list; null if none is a member. In a tie, the one that started last is chosen, so
    /// each node of a rolling restart follows the previous one.
    /// </summary>
    public static ClusterPicture? ChooseToJoin(IReadOnlyCollection<ClusterPicture> pictures) =>
        pictures.Where(static one => one.Heard.Length > 0)
            .MaxBy(one => (pictures.Count(other => other.Heard.Contains(one.Self)), -one.Uptime));

    private static string[] Names(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
