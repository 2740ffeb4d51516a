using Paxi.Actors.Replicas;
using Paxi.Protocols.Zones;

namespace Paxi.Protocols.VPaxos;

// Vertical Paxos II [1], for each object separately: a master decides which zone's group serves it in which ballot.
//
// At most one ballot is active. A new ballot copies its state from the active one, which has stopped serving (it is
// "suspended"), and serves only after the master has activated it. Each step below is a command in that group's log.
// Every replica has the master's log, so its decisions need no further messages.
//
//   Zone 1 (ballot 4)         Master                       Zone 2
//     | ---------------------> move: 5 is zone 2's           |
//   release 4: suspended        |                            |
//     | --------------------- the state, with sessions ---> adopt 5: suspended
//     |                        complete 5 after 4 <--------- |
//   forget 4                    |                           activate 5: serves
//
// If zone 2 does not finish in time, zone 1 requests ballot 6 for itself, and adopts its own suspended state. The
// master completes only its highest ballot, so zone 2 never serves the state that it adopted.
//
// [1] Lamport, Malkhi, Zhou: Vertical Paxos and Primary-Backup Replication. PODC 2009.

/// <summary>
/// The rules of Vertical Paxos, in the terms of ZoneMessages.cs. In a zone's row, <see cref="Row.Ballot"/> is the
/// ballot from which the state comes, and <see cref="Row.NextBallot"/> is the ballot in which the zone will serve it.
/// </summary>
/// <param name="moveTimeout">The time after which a zone takes back an object that it has released.</param>
internal sealed class VPaxosRules(TimeSpan moveTimeout) : ZoneRules
{
    public const string Move = "move";
    public const string Release = "release";
    public const string Adopt = "adopt";
    public const string Complete = "complete";
    public const string Activate = "activate";
    public const string Forget = "forget";

    private const int MaxFailedMoves = 5;

    /// <summary>The extra time for each failed move, because a transfer may take longer than the timeout.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    public override string WideName => "master";

    public override Row Apply(Row row, Step step)
    {
        var next = Next(row, step);
        return next.NextBallot >= row.NextBallot ? next : throw new InvariantException(
            "an object's highest ballot never decreases",
            $"{step.Verb} would lower it from {row.NextBallot} to {next.NextBallot}");
    }

    private static Row Next(Row row, Step step) => step.Verb switch
    {
        // The master. The first ballot has nothing to take over, and is active at once.
        Move when step.Ballot == 1 && row.NextBallot == 0 => new Row { Ballot = 1, NextBallot = 1, Zone = step.Zone, NextZone = step.Zone },
        Move when step.Ballot == row.NextBallot + 1 && step.Before == row.Ballot => row with { NextBallot = step.Ballot, NextZone = step.Zone },
        Complete when step.Ballot == row.NextBallot && step.Before == row.Ballot => row with
        {
            Ballot = step.Ballot,
            Zone = row.NextZone,
            FailedMoves = (byte)(row.NextZone == row.Zone ? Math.Min(row.FailedMoves + 1, MaxFailedMoves) : 0),
        },

        // A zone.
        Release when row.Serves && step.Ballot == row.Ballot => row with { Custody = Custody.Suspended },
        Adopt when step.Ballot > row.NextBallot =>
            new Row { Custody = Custody.Suspended, Ballot = step.Before, NextBallot = step.Ballot, State = step.State },
        Activate when Awaits(row, step.Ballot) => row with { Custody = Custody.Serving, Ballot = step.Ballot, NextBallot = step.Ballot },
        Forget when row.Custody == Custody.Suspended && step.Ballot == row.NextBallot => row with { Custody = Custody.None, State = [] },
        _ => row,
    };

    public override PendingStep? NextStep(View view)
    {
        var (key, here, master, own) = view;
        if (IsArriving(view))
        {
            return new PendingStep(here, new Step(Activate, key, master.Ballot));
        }

        var isLeaving = master.Zone == here && master.IsMoving && own.Ballot == master.Ballot;
        return own.Custody switch
        {
            Custody.Serving when isLeaving => new PendingStep(here, new Step(Release, key, own.Ballot)),
            Custody.Suspended when master.Ballot > own.NextBallot => new PendingStep(here, new Step(Forget, key, own.NextBallot)),
            Custody.Suspended when own.IsMoving && own.NextBallot >= master.NextBallot =>
                new PendingStep(Wide, new Step(Complete, key, own.NextBallot) { Before = own.Ballot }),
            Custody.Suspended when isLeaving =>
                new PendingStep(master.NextZone, new Step(Adopt, key, master.NextBallot) { Before = own.Ballot, State = own.State })
                {
                    Instead = master.NextZone == here ? null : (moveTimeout + (master.FailedMoves * Grace), MoveTo(view, here)),
                },
            _ => null,
        };
    }

    /// <summary>
    /// The objects of a transaction move to the lowest-numbered zone that has one of them, so competing transactions
    /// choose the same zone. A new object goes to the zone that received the request.
    /// </summary>
    public override int GroupFor(IReadOnlyList<View> views, int asked) => views.Min(ZoneOf) ?? views[0].Here;

    public override PendingStep? Fetch(View view, int group) => view.Wide.IsMoving || ZoneOf(view) == group ? null : MoveTo(view, group);

    public override bool HandsOver(int group) => true;

    public override PendingStep? HandOver(View view, int zone) => view.Wide.NextBallot == view.Local.Ballot ? MoveTo(view, zone) : null;

    /// <summary>Whether a zone has the state that this ballot begins with.</summary>
    private static bool Awaits(Row own, long ballot) =>
        ballot == 1 ? own.NextBallot == 0 : own is { Custody: Custody.Suspended, IsMoving: true } && own.NextBallot == ballot;

    private static bool IsArriving(View view) => view.Wide.Zone == view.Here && Awaits(view.Local, view.Wide.Ballot);

    /// <summary>The step names the active ballot too, so that it cannot undo a move that just completed.</summary>
    private static PendingStep MoveTo(View view, int zone) =>
        new(Wide, new Step(Move, view.Object, view.Wide.NextBallot + 1) { Zone = zone, Before = view.Wide.Ballot });

    /// <summary>Commands wait where their object arrives, even if it will leave, or they may never reach it.</summary>
    private static int? ZoneOf(View view) =>
        view.Local.Serves || IsArriving(view) || (view.Local.Custody == Custody.Suspended && view.Local.NextBallot > view.Wide.NextBallot)
            ? view.Here
            : view.Wide.NextBallot > 0 ? view.Wide.NextZone : null;
}
