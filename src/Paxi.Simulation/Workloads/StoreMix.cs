using System.Globalization;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.StoreRuns;

/// <summary>
/// What the workload <see cref="WorkloadKind.Store"/> draws beside the pace, the keys and the read modes.
/// </summary>
internal sealed record StoreMix
{
    /// <summary>Until then clients send only the commands that know of no revisions.</summary>
    public required TimeSpan BeginsAt { get; init; }

    /// <summary>
    /// A lease lives for from half of this to one and a half times it, and the store gives at least a second.
    /// </summary>
    public required TimeSpan TimeToLive { get; init; }

    /// <summary>Of 100 commands of a writer, how many compact.</summary>
    public required int Compactions { get; init; }

    /// <summary>Of 100 leases, how many are not renewed in time: their holder stalls, or goes away.</summary>
    public required int Stalls { get; init; }

    public required int Locks { get; init; }

    /// <summary>The clients take these in turn.</summary>
    public required IReadOnlyList<StoreRole> Roles { get; init; }

    public static StoreMix Draw(SeededRandom random)
    {
        T Pick<T>(params T[] values) => values[random.Next(values.Length)];
        var all = Enum.GetValues<StoreRole>();
        var favourite = Pick(all);
        return new StoreMix
        {
            BeginsAt = random.Next(2) == 0 ? TimeSpan.Zero : FaultPlan.Horizon * (random.NextDouble() / 4),
            TimeToLive = TimeSpan.FromMilliseconds(Pick(1_000, 1_000, 2_000)),
            Compactions = Pick(0, 1, 5),
            Stalls = Pick(10, 30, 60),
            Locks = Pick(1, 1, 2),
            Roles = [.. all, StoreRole.Writer, StoreRole.Contender, favourite, favourite],
        };
    }

    /// <summary>
    /// As HOCON of the section <c>paxi</c>: in half of the runs the history holds from one revision to some hundred.
    /// </summary>
    public static string DrawSettings(SeededRandom random) =>
        random.Next(2) == 0 ? "" : $"store.history-bytes = {new[] { "100", "1k", "4k", "16k" }[random.Next(4)]}\n";

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"in turn as {string.Join('/', Roles)}, revisions from {BeginsAt.TotalMilliseconds:0} ms, "
        + $"{Compactions} % compactions, "
        + $"leases of about {TimeToLive.TotalMilliseconds:0} ms of which {Stalls} % stall, {Locks} locks");
}

/// <summary>What a client of the store does all through a run.</summary>
internal enum StoreRole : byte
{
    Writer,
    Watcher,
    Tenant,
    Contender,
}
