using System.Diagnostics.Metrics;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>What the router counts: for its status, and most of it as instruments of the meter <c>Paxi</c>, tagged with the replica.</summary>
internal sealed class RouterCounts(ReplicaId self)
{
    private static readonly Meter s_meter = new("Paxi");

    private static readonly UpDownCounter<long> s_owned =
        s_meter.CreateUpDownCounter<long>("paxi.objects.owned", "{object}", "Objects that the replica owns");

    private static readonly Counter<long> s_firstTouches = s_meter.CreateCounter<long>(
        "paxi.objects.first.touches", "{object}", "Objects that the replica owns because nobody had owned them, or because it had before");

    private static readonly Counter<long> s_steals = s_meter.CreateCounter<long>(
        "paxi.objects.steals", "{object}", "Objects that the replica took over from another owner");

    private static readonly Counter<long> s_losses = s_meter.CreateCounter<long>(
        "paxi.objects.losses", "{ballot}", "Ballots of the replica for an object that a higher one of another replica ended");

    private static readonly Counter<long> s_handovers = s_meter.CreateCounter<long>(
        "paxi.objects.handovers", "{object}", "Times that the policy gave an object to the replica that asks for it most");

    private static readonly Counter<long> s_inherited = s_meter.CreateCounter<long>(
        "paxi.objects.inherited", "{object}", "Objects that the replica took over, unasked, because their owner is no voter any more");

    private static readonly Counter<long> s_passedOn = s_meter.CreateCounter<long>(
        "paxi.commands.passed.on", "{command}", "Commands that the replica passed on to the object's owner");

    private static readonly Counter<long> s_dropped = s_meter.CreateCounter<long>(
        "paxi.commands.dropped", "{command}", "Commands that were given up because no phase-1 quorum answered; their clients ask again");

    private int _shownOwned;

    public RoleCounter FirstTouches { get; } = new(s_firstTouches, self);

    public RoleCounter Steals { get; } = new(s_steals, self);

    public RoleCounter Losses { get; } = new(s_losses, self);

    public RoleCounter Handovers { get; } = new(s_handovers, self);

    public RoleCounter Inherited { get; } = new(s_inherited, self);

    public RoleCounter PassedOn { get; } = new(s_passedOn, self);

    public RoleCounter Dropped { get; } = new(s_dropped, self);

    public MinuteWindow RecentSteals { get; } = new();

    public long Resent { get; set; }

    public long Refused { get; set; }

    /// <param name="before">The highest ballot that was known when this replica chose its own.</param>
    public void CountWon(Ballot before, TimeSpan now)
    {
        if (before.IsZero || before.Owner == self)
        {
            FirstTouches.Add();
            return;
        }

        Steals.Add();
        RecentSteals.Add(now);
    }

    public void ShowOwned(int owned)
    {
        if (owned != _shownOwned)
        {
            s_owned.Add(owned - _shownOwned, new KeyValuePair<string, object?>("replica", self.ToString()));
            _shownOwned = owned;
        }
    }
}
