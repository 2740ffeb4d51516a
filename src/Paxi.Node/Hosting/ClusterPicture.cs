namespace Paxi.Node.Hosting;

/// <summary>The Akka.Cluster as one node sees it. A node is named by its address and the number of its incarnation.</summary>
/// <param name="Heard">The members that it reaches, with itself; none while it is in no cluster.</param>
/// <param name="Silent">The other members.</param>
/// <param name="Removed">Those that it has seen removed. Releases up to 0.5.0 rejoin if they are among them.</param>
internal sealed record ClusterPicture(string Self, string[] Heard, string[] Silent, string[] Removed)
{
    /// <summary>Null for a text that is none.</summary>
    public static ClusterPicture? Parse(string text) => text.Split('\n') is [var self, var heard, var silent, var removed]
        ? new ClusterPicture(self, Names(heard), Names(silent), Names(removed))
        : null;

    public string ToText() => $"{Self}\n{string.Join(' ', Heard)}\n{string.Join(' ', Silent)}\n{string.Join(' ', Removed)}";

    private static string[] Names(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
