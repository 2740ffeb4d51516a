using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>Restores the checkpoint of each object, and executes the votes after it up to the first gap.</summary>
internal static class WPaxosReplay
{
    public static void Run(JournalReplay replay)
    {
        var states = new ReplicatedObjects(replay.AddStore(), WPaxosOptions.Create(replay.Settings).Sessions);
        var executor = new SlotExecutor(states, static _ => { });
        var objects = new Dictionary<ObjectKey, (long Slot, Share? Tie)>();
        var committed = new HashSet<TransactionId>();
        foreach (var (place, tied) in WPaxosJournal.ReadStates(replay.Journal))
        {
            var (tie, state) = WPaxosWire.ReadTie(tied);
            states.ReadObject(place.Object, state);
            Advance(place, tie);
        }

        foreach (var (place, proposal) in WPaxosJournal.ReadVotes(replay.Journal))
        {
            var (slot, tie) = objects.GetValueOrDefault(place.Object);
            if (place.Slot == slot + 1 && SlotExecutor.MayFollow(tie, proposal.Share))
            {
                Advance(place, executor.Execute(proposal, tie, results: null));
                replay.Undecided++;
            }
            else if (place.Slot > slot)
            {
                replay.Skipped++;
            }
        }

        // A transaction is acknowledged when its commit is decided, which is before its other objects are released.
        foreach (var (key, (slot, tie)) in objects)
        {
            if (tie is { Kind: ShareKind.Hold } && committed.Contains(tie.Id))
            {
                var release = new Proposal(new Place(key, default, slot + 1), Batch.NoOp, tie.Of(ShareKind.Release));
                executor.Execute(release, tie, results: null);
            }
        }

        replay.Limitation = "Each key has its own log, so a transaction may be saved in part.";

        void Advance(Place place, Share? tie)
        {
            objects[place.Object] = (place.Slot, tie);
            if (tie is { Kind: ShareKind.Commit })
            {
                committed.Add(tie.Id);
            }
        }
    }
}
