using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;

namespace Paxi.Protocols.WPaxos.Acceptor;

/// <summary>
/// Answers <see cref="Confirm"/>, with which a replica checks that its state is current before it serves a read.
/// A promise or a vote counts as soon as it is in memory, so the answer does not wait for the journal.
/// <code>
/// Place                   Asked by        Refused if this acceptor knows
/// the owner's ballot      ReadRounds      a higher ballot
/// zero ballot, slot 1     AbsenceRounds   any ballot, vote or decided slot
/// zero ballot, slot n     QuorumReads     a vote or a decision in slot n or later
/// </code>
/// </summary>
internal sealed class ReadConfirmer(
    ReplicaContext context, AcceptorTable table, AcceptorStorage storage, FrozenKeys frozen, bool hasLeases,
    IActorRef self)
{
    public long InvalidCount { get; private set; }

    public void OnConfirm(Confirm confirm)
    {
        List<Refused>? refused = null;
        List<(ObjectKey, Ballot)>? ownedHere = null;
        for (var index = 0; index < confirm.Places.Count; index++)
        {
            var place = confirm.Places[index];
            if (!place.Ballot.IsZero && !Validation.IsPlace(place, confirm.From))
            {
                InvalidCount++;
                return;
            }

            // A row that was restored from another replica's state has decided slots, but may have no ballot.
            var row = table.Find(place.Object);
            var isQuorumRead = place is { Ballot.IsZero: true, Slot: > 1 };
            if ((place.Ballot.IsZero && row.Last >= place.Slot) || (row.Ballot > place.Ballot && !isQuorumRead))
            {
                (refused ??= []).Add(new Refused(index, place.Object, row.Ballot));
            }
            else if (frozen.Contains(place.Object))
            {
                // A sweep is erasing the key, which may already have a new log in the next epoch.
                (refused ??= []).Add(new Refused(index, place.Object, place.Ballot.Next(confirm.From)));
            }
            else if (hasLeases && place.Ballot > row.Ballot)
            {
                // A steal is reported only to the lease holder whose ballot is in the row, so this ballot is recorded.
                storage.RaiseBallot(ref table.Row(place.Object), place.Object, place.Ballot);
            }
            else if (isQuorumRead && row.Ballot.Owner == context.Self && confirm.From != context.Self)
            {
                (ownedHere ??= []).Add((place.Object, row.Ballot));
            }
        }

        context.Links.Send(confirm.From, new Confirmed(context.Self, confirm.Start, confirm.Round, refused ?? []));
        if (ownedHere is not null)
        {
            context.Role(WPaxosRoles.Owners).Tell(new ReadByQuorum(confirm.From, ownedHere), self);
        }
    }
}
