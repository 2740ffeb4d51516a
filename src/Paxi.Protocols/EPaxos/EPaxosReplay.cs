using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Rebuilds the store from a stopped replica's journal: it restores the snapshot, and executes the later instances. A
/// vote counts as a commit with its local dependencies. An instance that depends on an unknown one is skipped.
/// </summary>
internal static class EPaxosReplay
{
    public static void Run(JournalReplay replay)
    {
        var store = replay.AddStore();
        store.OrderEachObject();
        var state = new ReplicatedState(store, new EPaxosOptions(replay.Settings).Sessions);
        var label = LogReplay.RestoreLabelled(replay.Journal, state);
        var instances = EPaxosJournal.ReadStates(replay.Journal).ToDictionary(static instance => instance.Id);
        foreach (var (id, proposal) in EPaxosJournal.ReadProposals(replay.Journal))
        {
            instances.GetValueOrDefault(id)?.Proposal = proposal;
        }

        var graph = new ExecutionGraph(label is null ? new ExecutedSet() : ExecutedSet.Read(label), store, commit =>
        {
            state.Execute(commit.Proposal?.Batch ?? Batch.NoOp, wantsResults: false);
            replay.Undecided += instances[commit.Instance].IsCommitted ? 0 : 1;
        });
        var known = instances.Values.Where(static instance => instance.Phase != Phase.None)
            .OrderBy(static instance => (!instance.IsCommitted, instance.Value?.Clock ?? 0));
        foreach (var instance in known)
        {
            graph.Add(new Execute(instance.Id, instance.Value, instance.Dependencies, IsAsked: false));
        }

        replay.Skipped += graph.Pending;
    }
}
