using Paxi.Actors.Replicas;

namespace Paxi.Node.Monitoring;

/// <summary>What the status of a replica says about whether it may be relied on.</summary>
internal static class ReplicaHealth
{
    /// <summary>What it fetches, as <c>log from 1.2</c> or <c>snapshot from 1.2</c>; null when it knows of nothing that it lacks.</summary>
    public static string? Fetching(ReplicaStatus status) => Values(status, "catch_up").FirstOrDefault(static what => what != "none");

    /// <summary>
    /// Whether it is a voter. Null if its roles do not run, and during a membership change, because the status then
    /// lists only the new voters.
    /// </summary>
    public static bool? HasVote(ReplicaStatus status) =>
        status.State == ReplicaState.Running && status.Find(KernelRoles.Epochs, "joint") == "no"
            ? status.Find(KernelRoles.Epochs, "voters")?.Split(' ').Contains(status.Id.ToString())
            : null;

    public static bool HasDiverged(ReplicaStatus? status) =>
        status?.Find(ReplicaHandle.LinksName, "diverged") is not null;

    /// <summary>Of that name, whichever role tells it.</summary>
    public static IEnumerable<string> Values(ReplicaStatus status, string name) =>
        status.Roles.SelectMany(static role => role.Values).Where(value => value.Key == name).Select(static value => value.Value);
}
