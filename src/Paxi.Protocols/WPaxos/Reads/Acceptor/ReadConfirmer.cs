using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Answers <see cref="Confirm"/>, with which a replica checks that its state is current before it serves a read.
/// A promise or a vote counts as soon as it is in memory, so the answer does not wait for the journal.
/// </summary>
internal sealed class ReadConfirmer(
    ReplicaContext context, AcceptorState state, FrozenKeys frozen, bool hasLeases, IActorRef self)
{
    /// <summary>What a place in a <see cref="Confirm"/> asks.</summary>
    private enum Question
    {
        /// <summary>Is the place's ballot still the highest? <c>ReadRounds</c> sends the owner's ballot.</summary>
        Ownership,

        /// <summary>Is the object unknown? <c>AbsenceRounds</c> sends the zero ballot and slot 1.</summary>
        Absence,

        /// <summary>Is nothing known from a slot on? <c>QuorumReads</c> sends the zero ballot and that slot.</summary>
        QuorumRead,
    }

    public void OnConfirm(Confirm confirm)
    {
        List<Refused>? refused = null;
        List<(int, Ballot)>? inRanges = null;
        List<(ObjectKey, Ballot)>? ownedHere = null;
        for (var index = 0; index < confirm.Places.Count; index++)
        {
            var place = confirm.Places[index];
            var question = QuestionOf(place);
            if (question == Question.Ownership && !Validation.IsPlace(place, confirm.From))
            {
                state.InvalidCount++;
                return;
            }

            var row = state.Table.Find(place.Object);
            if (IsOutdated(question, place, in row))
            {
                (refused ??= []).Add(new Refused(index, place.Object, row.Ballot));
            }
            else if (frozen.Contains(place.Object))
            {
                // A sweep is erasing the key, which may already have a new log in the next epoch.
                (refused ??= []).Add(new Refused(index, place.Object, place.Ballot.Next(confirm.From)));
            }
            else if (question == Question.Absence && state.Floors.Of(place.Object).Ballot is { IsZero: false } floor)
            {
                (inRanges ??= []).Add((index, floor));
            }
            else if (question == Question.Ownership && row.Ballot.IsZero
                && state.RefuseBelowFloor(place.Object, place.Ballot) is { } aboveFloor)
            {
                (refused ??= []).Add(new Refused(index, place.Object, aboveFloor));
            }
            else if (question == Question.Ownership && hasLeases && place.Ballot > row.Ballot)
            {
                // A steal is reported only to the lease holder whose ballot is in the row, so this ballot is recorded.
                state.RaiseBallot(ref state.Table.Row(place.Object), place.Object, place.Ballot);
            }
            else if (question == Question.QuorumRead && row.Ballot.Owner == context.Self
                && confirm.From != context.Self)
            {
                (ownedHere ??= []).Add((place.Object, row.Ballot));
            }
        }

        context.Links.Send(confirm.From, new Confirmed(context.Self, confirm.Start, confirm.Round, refused ?? [])
        {
            InRanges = inRanges ?? [],
        });
        if (ownedHere is not null)
        {
            context.Role(WPaxosRoles.Owners).Tell(new ReadByQuorum(confirm.From, ownedHere), self);
        }
    }

    private static Question QuestionOf(Place place) => place switch
    {
        { Ballot.IsZero: false } => Question.Ownership,
        { Slot: > 1 } => Question.QuorumRead,
        _ => Question.Absence,
    };

    private static bool IsOutdated(Question question, Place place, in AcceptorRow row) => question switch
    {
        Question.Ownership => row.Ballot > place.Ballot,

        // A decided slot proves that the object exists, whatever ballot the row has.
        Question.Absence => !row.Ballot.IsZero || row.Last >= place.Slot,
        Question.QuorumRead => row.Last >= place.Slot,
        _ => throw new UnreachableException(),
    };
}
