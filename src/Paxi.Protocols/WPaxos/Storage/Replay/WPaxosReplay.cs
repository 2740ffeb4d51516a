using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Rebuilds the store from one replica's journal, without a quorum. It restores the durable state of each object, and
/// executes the votes after it up to the first gap.
/// </summary>
internal static class WPaxosReplay
{
    public static void Run(JournalReplay replay)
    {
        var states = new ReplicatedObjects(replay.AddStore(), WPaxosOptions.Create(replay.Settings).Sessions);
        var votes = new VoteReplay(states);
        foreach (var (place, checkpoint) in WPaxosJournal.ReadStates(replay.Journal))
        {
            votes.Restore(place, checkpoint);
        }

        foreach (var executed in JournalLogs.ReadExecuted(replay.Journal).SelectMany(static record => record.Items))
        {
            votes.ExecuteLogged(executed);
        }

        Proposal[] stored = [.. WPaxosJournal.ReadVotes(replay.Journal).Select(static vote => vote.Proposal)];
        votes.Committed.UnionWith(SurvivingRecords.Find(
            stored, StateOf, votes.Receipts.Objects.Values.SelectMany(static receipts => receipts.Items)));
        foreach (var vote in stored)
        {
            if (votes.TryExecute(vote, votes.Committed.Contains))
            {
                replay.Undecided++;
            }
            else if (vote.Place.Slot > StateOf(vote.Place.Object).Slot)
            {
                replay.Skipped++;
            }
        }

        foreach (var key in votes.Objects.Keys.ToArray())
        {
            votes.ReleaseIf(key, votes.Committed.Contains);
        }

        replay.Limitation = "Each key has its own log, so a transaction may be saved in part.";

        (long Slot, Share? Tie) StateOf(ObjectKey key) =>
            votes.Objects.TryGetValue(key, out var last) ? (last.Place.Slot, last.Tie) : default;
    }
}
