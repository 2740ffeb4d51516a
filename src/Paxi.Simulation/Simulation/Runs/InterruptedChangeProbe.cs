using Paxi.Actors.Epochs;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Checks that the voters finish or roll back a placement change whose coordinator (driver) dies. The change moves a
/// prefix to the driver's zone, which fails for good in the joint configuration. This is the last step of a run.
/// </summary>
internal sealed class InterruptedChangeProbe(RunContext run)
{
    private Epoch Newest => run.Cluster.Epochs.Newest;

    /// <summary>Runs if the plan changes placement rules and the other zones are a majority.</summary>
    public void Run()
    {
        var voters = Newest.Voters;
        var driver = voters[(int)(run.Options.Seed % (ulong)voters.Length)];
        var zone = voters.Where(voter => voter.Zone == driver.Zone).ToArray();
        if (run.IsOver || !run.Plan.Events.Any(static fault => fault is PlacementEvent) || !run.Broken.IsEmpty
            || 2 * zone.Length >= voters.Length || !voters.All(voter => run.Cluster.Node(voter).IsUp)
            || Newest is not { IsJoint: false, Placement: { Rules.Length: < Placement.MaxRules } old })
        {
            return;
        }

        var moved = old.WithRules(old.Rules.Add(new("interrupted/", [driver.Zone], 0)));
        var isAnswered = false;
        run.World.Adopt();
        run.Cluster.AskToChange(driver, moved, _ => isAnswered = true);
        run.Advance(() => isAnswered || Newest.Placement == moved, run.Options.LivenessBound);
        if (run.IsOver || Newest is not { IsJoint: true } joint || joint.Placement != moved)
        {
            return;
        }

        run.Broken = [.. zone];
        Array.ForEach(zone, victim => run.Cluster.Node(victim).Crash());
        run.Cluster.Coverage["changes whose driver died"]++;
        run.Reach(
            () => Newest.Number > joint.Number,
            run.Cluster.Settings.GetTimeSpan("epochs.change-timeout") + run.Options.LivenessBound,
            () => $"the change whose driver {driver} died with its zone has not ended: {joint}");
    }
}
