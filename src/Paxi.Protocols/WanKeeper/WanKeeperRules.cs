using Paxi.Actors.Replicas;
using Paxi.Protocols.Zones;

namespace Paxi.Protocols.WanKeeper;

// WanKeeper [1] has a broker above the zones. Each object has one token, whose holder executes the object's commands.
//
// The broker starts with all tokens, and receives every command whose zone lacks one. It grants a token to a zone that
// uses the object several times in a row, and recalls it when another zone does, so contended objects stay at the
// broker. Each step below is a command in that group's log; a "suspended" object is stored but not served. Every
// replica has the broker's log, and the upper zone is the zone of the broker's leader.
//
//   Zone 2                         Broker                        Zone 3
//     | set k, set k ------------> executes both                   |
//     |                            grant 1 to zone 2: suspended    |
//   take 1: serves                  |                              |
//     | the state, later --------> ship 1: a newer copy            | reads it, maybe stale
//     |                            recall 1 <--------------------- | set k, waits
//   give-up 1: suspended            |                              |
//     | the state, with sessions > return 1: serves in 2           |
//   forget 1                       executes ---------------------> |
//
// A zone acknowledges writes before it copies them to the broker, so a token is never taken from a silent zone.
//
// [1] Ailijiang, Charapko, Demirbas, Turkkan, Kosar: Efficient Distributed Coordination at WAN-Scale. ICDCS 2017.

/// <summary>The rules, in the terms of ZoneMessages.cs. Ballots are odd in a zone and even at the broker.</summary>
/// <param name="shipAfter">How long a zone collects writes before it sends the broker a copy.</param>
internal sealed class WanKeeperRules(TimeSpan shipAfter) : ZoneRules
{
    public const string Grant = "grant";
    public const string Take = "take";
    public const string Ship = "ship";
    public const string Recall = "recall";
    public const string GiveUp = "give-up";
    public const string Return = "return";
    public const string Forget = "forget";

    public override string WideName => "broker";

    public override bool HasCopies => true;

    public override Row Apply(Row row, Step step)
    {
        // Only malformed steps reach the largest ballot, and a decided step must not stop the group.
        var next = Next(row, step);
        return next.Ballot >= row.Ballot || row.Ballot == long.MaxValue ? next : throw new InvariantException(
            "a token's ballot never decreases", $"{step.Verb} would lower it from {row.Ballot} to {next.Ballot}");
    }

    private static Row Next(Row row, Step step)
    {
        var isSuspendedInBallot = row.Custody == Custody.Suspended && step.Ballot == row.Ballot;
        return step.Verb switch
        {
            // The broker.
            Grant when row.Serves && step.Ballot == row.Ballot + 1 => new Row { Custody = Custody.Suspended, Ballot = step.Ballot, Zone = step.Zone },
            Ship when isSuspendedInBallot && step.Version > row.Version => row with { Version = step.Version, State = step.State },
            Recall when isSuspendedInBallot && !row.IsMoving => row with { NextBallot = row.Ballot + 1 },
            Return when isSuspendedInBallot => new Row { Custody = Custody.Serving, Ballot = row.Ballot + 1, State = step.State },

            // A zone.
            Take when step.Ballot > row.Ballot => new Row { Custody = Custody.Serving, Ballot = step.Ballot, State = step.State },
            GiveUp when row.Serves && step.Ballot == row.Ballot => row with { Custody = Custody.Suspended },
            Forget when isSuspendedInBallot => new Row { Ballot = row.Ballot },
            _ => row,
        };
    }

    public override PendingStep? NextStep(View view)
    {
        var (key, here, broker, own) = view;
        if (broker.Zone == here && broker.Ballot > own.Ballot)
        {
            // The state may be a newer copy only if the zone has taken the token already. The step then has no effect.
            return new PendingStep(here, new Step(Take, key, broker.Ballot) { State = broker.State });
        }

        return own.Custody switch
        {
            Custody.Serving when broker.Ballot == own.Ballot && broker.IsMoving => new PendingStep(here, new Step(GiveUp, key, own.Ballot)),
            Custody.Serving when broker.Ballot == own.Ballot && broker.Version < own.Version =>
                new PendingStep(Wide, new Step(Ship, key, own.Ballot) { Version = broker.Version, State = broker.State })
                {
                    IsCopy = true,
                    Delay = shipAfter,
                },
            Custody.Suspended when broker.Ballot > own.Ballot => new PendingStep(here, new Step(Forget, key, own.Ballot)),
            Custody.Suspended => new PendingStep(Wide, new Step(Return, key, own.Ballot) { State = own.State }),
            _ => null,
        };
    }

    /// <summary>A command that reaches the broker just after a grant follows the token without a recall.</summary>
    public override int GroupFor(IReadOnlyList<View> views, int asked) =>
        views.All(view => (view.Here == asked && view.Local.Serves) || (view.Wide.Zone == asked && !view.Wide.IsMoving)) ? asked : Wide;

    public override PendingStep? Fetch(View view, int group) =>
        group != Wide || view.Wide.Serves || view.Wide.IsMoving ? null : new PendingStep(Wide, new Step(Recall, view.Object, view.Wide.Ballot));

    public override bool HandsOver(int group) => group == Wide;

    public override PendingStep? HandOver(View view, int zone) => new(Wide, new Step(Grant, view.Object, view.Wide.Ballot + 1) { Zone = zone });
}
