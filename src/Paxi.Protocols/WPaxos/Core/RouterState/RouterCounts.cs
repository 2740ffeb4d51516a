using System.Diagnostics.Metrics;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>The counters in the router's status. Most are also metrics of the meter <c>Paxi</c>.</summary>
internal sealed class RouterCounts(ReplicaId self)
{
    private static readonly Meter s_meter = new("Paxi");

    private static readonly UpDownCounter<long> s_owned =
        s_meter.CreateUpDownCounter<long>("paxi.objects.owned", "{object}", "Objects that the replica owns");

    private int _shownOwned;

    public RoleCounter FirstTouches { get; } = Counter(self, "paxi.objects.first.touches", "{object}",
        "Objects that the replica acquired because they had no owner, or because it was their last owner");

    public RoleCounter Steals { get; } = Counter(self, "paxi.objects.steals", "{object}",
        "Objects that the replica took over from another owner");

    public RoleCounter Losses { get; } = Counter(self, "paxi.objects.losses", "{ballot}",
        "Ballots of the replica for an object that another replica preempted");

    public RoleCounter Handovers { get; } = Counter(self, "paxi.objects.handovers", "{object}",
        "Objects that the replica handed over, because of the steal policy, a home zone or an orderly stop");

    public RoleCounter Inherited { get; } = Counter(self, "paxi.objects.inherited", "{object}",
        "Objects that the replica took over from an owner that is no longer a voter");

    public RoleCounter PassedOn { get; } = Counter(self, "paxi.commands.passed.on", "{command}",
        "Commands that the replica forwarded to the object's owner");

    public RoleCounter Dropped { get; } = Counter(self, "paxi.commands.dropped", "{command}",
        "Commands that were dropped because no phase-1 quorum answered; their clients retry");

    public MinuteWindow RecentSteals { get; } = new();

    /// <summary>The first touches that needed no phase 1.</summary>
    public long CreatedInRanges { get; set; }

    public long Resent { get; set; }

    public long Refused { get; set; }

    /// <param name="before">The highest ballot that was known when this replica chose its own.</param>
    /// <returns>Whether it was a steal.</returns>
    public bool CountWon(Ballot before, TimeSpan now)
    {
        if (before.IsZero || before.Owner == self)
        {
            FirstTouches.Add();
            return false;
        }

        Steals.Add();
        RecentSteals.Add(now);
        return true;
    }

    /// <summary>The counters to which several parts of the router add.</summary>
    public (string, object)[] Status() =>
        [("passed-on", PassedOn), ("dropped", Dropped), ("resent", Resent), ("refused", Refused)];

    public void ShowOwned(int owned)
    {
        if (owned != _shownOwned)
        {
            s_owned.Add(owned - _shownOwned, new KeyValuePair<string, object?>("replica", self.ToString()));
            _shownOwned = owned;
        }
    }

    /// <summary>The meter returns the same instrument for the same arguments to every replica in the process.</summary>
    private static RoleCounter Counter(ReplicaId self, string name, string unit, string description) =>
        new(s_meter.CreateCounter<long>(name, unit, description), self);
}
