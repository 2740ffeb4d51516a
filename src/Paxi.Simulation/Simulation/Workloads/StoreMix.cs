using System.Globalization;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The random parameters of <see cref="WorkloadKind.Store"/>, in addition to the pace, keys and read modes.
/// </summary>
internal sealed record StoreMix
{
    /// <summary>Until then clients send only plain commands.</summary>
    public required TimeSpan BeginsAt { get; init; }

    /// <summary>
    /// The time to live of a lease is 0.5 to 1.5 times this. The store grants at least one second.
    /// </summary>
    public required TimeSpan TimeToLive { get; init; }

    /// <summary>The percentage of a writer's commands that are compactions.</summary>
    public required int Compactions { get; init; }

    /// <summary>The percentage of leases that are not renewed in time, because their holder stalls or stops.</summary>
    public required int Stalls { get; init; }

    public required int Locks { get; init; }

    /// <summary>They are assigned to the clients in rotation.</summary>
    public required IReadOnlyList<StoreRole> Roles { get; init; }

    public static StoreMix Sample(SeededRandom random)
    {
        T Pick<T>(params T[] values) => values[random.Next(values.Length)];
        var all = Enum.GetValues<StoreRole>();
        var preferred = Pick(all);
        return new StoreMix
        {
            BeginsAt = random.Next(2) == 0 ? TimeSpan.Zero : FaultPlan.Horizon * (random.NextDouble() / 4),
            TimeToLive = TimeSpan.FromMilliseconds(Pick(1_000, 1_000, 2_000)),
            Compactions = Pick(0, 1, 5),
            Stalls = Pick(10, 30, 60),
            Locks = Pick(1, 1, 2),
            Roles = [.. all, StoreRole.Writer, StoreRole.Contender, preferred, preferred],
        };
    }

    /// <summary>
    /// HOCON for the section <c>paxi</c>. Half of the runs limit the history to at most a few hundred revisions.
    /// </summary>
    public static string SampleSettings(SeededRandom random) =>
        random.Next(2) == 0 ? "" : $"store.history-bytes = {new[] { "100", "1k", "4k", "16k" }[random.Next(4)]}\n";

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"with the roles {string.Join('/', Roles)}, revisions from {BeginsAt.TotalMilliseconds:0} ms, "
        + $"{Compactions} % compactions, "
        + $"leases of about {TimeToLive.TotalMilliseconds:0} ms of which {Stalls} % stall, {Locks} locks");
}

/// <summary>What a client of the store does for a whole run.</summary>
internal enum StoreRole : byte
{
    Writer,
    Watcher,
    LeaseHolder,
    Contender,
}
