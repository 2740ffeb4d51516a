namespace Paxi.Node.Hosting;

/// <summary>
/// One node's view of Akka.Cluster, which <see cref="FormationActor"/> exchanges to choose a member to join. Each node
/// is identified by its address and its incarnation UID.
/// </summary>
/// <param name="Heard">The members that it reaches, with itself; none while it is in no cluster.</param>
/// <param name="Uptime">How long the node has been running, in seconds.</param>
internal sealed record ClusterPicture(string Self, string[] Heard, long Uptime)
{
    private const string UptimePrefix = "uptime=";

    /// <summary>Returns null if the text is malformed.</summary>
    public static ClusterPicture? Parse(string text) =>
        text.Split('\n') is [var self, var heard, _, var last]
        && long.TryParse(last.Split(UptimePrefix)[^1], out var uptime)
            ? new ClusterPicture(self, heard.Split(' ', StringSplitOptions.RemoveEmptyEntries), uptime)
            : null;

    /// <summary>The third line is empty, because release 1f541300 reads exactly four lines.</summary>
    public string ToText() => $"{Self}\n{string.Join(' ', Heard)}\n\n{UptimePrefix}{Uptime}";

    /// <summary>
    /// The member that most pictures list; null if none is a member. In a tie, the one that started last is chosen, so
    /// each node of a rolling restart follows the previous one.
    /// </summary>
    public static ClusterPicture? ChooseToJoin(IReadOnlyCollection<ClusterPicture> pictures) =>
        pictures.Where(static one => one.Heard.Length > 0)
            .MaxBy(one => (pictures.Count(other => other.Heard.Contains(one.Self)), -one.Uptime));
}
