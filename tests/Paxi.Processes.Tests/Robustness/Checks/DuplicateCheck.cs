namespace Paxi.Processes.Tests.Robustness;

/// <summary>Every process of a <see cref="SupervisedDuplicate"/> is refused before it acts as a replica.</summary>
internal static class DuplicateCheck
{
    public const string Title = "a duplicate stays refused";

    private const string Refusal = "is taken";

    private const int RefusedStatus = 2;

    /// <summary>Only a process that has started its replica prints one of these.</summary>
    private static readonly string[] Progress =
        ["journal in /", "started after", "ready after", "asking for votes", " votes: epoch"];

    /// <summary>Returns what shows that the process was not refused, or null if nothing does so far.</summary>
    /// <param name="exitStatus">Null while it runs.</param>
    /// <param name="isHealthy">Whether it has passed <c>/health</c>.</param>
    public static string? FindViolation(IReadOnlyList<string> lines, int? exitStatus, bool isHealthy)
    {
        if (isHealthy)
        {
            return "passes /health";
        }

        // A refusal that follows such a line is too late, because the cluster may already have changed its voters.
        var progress = lines.LastOrDefault(line => Progress.Any(text => line.Contains(text, StringComparison.Ordinal)));
        if (progress is not null)
        {
            return $"got past the refusal: {progress}";
        }

        var isRefused =
            exitStatus == RefusedStatus && lines.Any(line => line.Contains(Refusal, StringComparison.Ordinal));
        return exitStatus is null || isRefused
            ? null
            : $"exited with {exitStatus} instead of being refused: {lines.LastOrDefault("")}";
    }
}
