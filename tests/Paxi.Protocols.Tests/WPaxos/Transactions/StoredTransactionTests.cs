using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Xunit;
using Put = Paxi.Actors.Store.Put;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// The journals have an unfinished transaction in the form of the levels below 6, which no replica writes any longer.
/// Its holds and its commit carry the command and whole states.
/// </summary>
[Trait("Category", "medium")]
public sealed class StoredTransactionTests : SweepScenario
{
    private static readonly string[] s_names = ["x", "y", "z"];
    private static readonly ObjectKey[] s_keys = Array.ConvertAll(s_names, static name => new ObjectKey(name));

    private Batch _command = Batch.NoOp;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void It_takes_effect_exactly_if_its_commit_is_stored(bool isCommitted)
    {
        var withoutDryRuns = new PlantedBug("no dry runs", "", "")
        {
            Checks = [],
            Plants = WPaxosBugs.Learner(Seams.Intercepts(() => TakeCommand)),
        };
        Start("store.reclaim = off", withoutDryRuns, level: Levels.OneRound);
        var votes = CreateVotes();
        foreach (var node in Cluster.Nodes.Where(static node => node.IsUp).ToList())
        {
            node.Crash();
            node.Disk.Store([.. votes.Skip(isCommitted ? 0 : 1).Select(WPaxosJournal.Vote)]);
            node.Start();
        }

        Heal();
        Pass(2);

        var values = Enumerable.Reverse(s_names).Select(name => Do("2.1", new Get(name)).Text);
        Assert.Equal(isCommitted ? "old new new" : "old old old", string.Join(' ', values));
        Array.ForEach(s_names, name => Do("3.1", new Set(name, "next")));
        Until(Cluster.HasConverged);
        Cluster.CheckConverged();
    }

    /// <summary>Records the transaction's command, and spoils its dry run, so that no part is proposed.</summary>
    private object TakeCommand(object message)
    {
        if (message is not GroupQuery query)
        {
            return message;
        }

        _command = query.Transactions[0].Command;
        return query with { IsAnswered = true };
    }

    /// <summary>The commit in x, a hold with the command in y, and a brief hold in z, which is only read.</summary>
    private Proposal[] CreateVotes()
    {
        var (proposed, states) = (new Dictionary<ObjectKey, Proposal>(), new Dictionary<ObjectKey, ObjectState>());
        IsLost = (_, to, message) =>
        {
            Record(message);
            return to == "3.1" && message is Accepts or Decided;
        };

        // 3.1 misses the writes, and so is sent their states.
        Array.ForEach(s_names, name => Do("1.1", new Set(name, "old")));
        Until(() => states.Count == s_keys.Length);
        var places = Array.ConvertAll(s_keys, key => proposed[key].Place with { Slot = 2 });
        var before = Array.ConvertAll(s_keys, key => WPaxosWire.ReadHeader(states[key].State).State);

        Condition[] areOld = [.. s_names.Select(static name => Condition.Holds(name, "old"))];
        var transaction = new Conditional(areOld, [new Put("x", "new"), new Put("y", "new")], []);
        Cluster.ClientAt("1.1").Execute(transaction with { Timeout = TimeSpan.FromSeconds(0.2) });

        var id = new TransactionId(9, 1);
        var commit = new Share(ShareKind.Commit, id, places, Batch.NoOp, [default, before[1], before[2]]);
        var hold = new Share(ShareKind.Hold, id, places, _command, [before[0], default, before[2]]);
        var brief = new Share(ShareKind.Hold, id, [places[0], places[2]], Batch.NoOp, []);
        return
        [
            new(places[0], _command, commit, Decided: 1),
            new(places[1], Batch.NoOp, hold, Decided: 1),
            new(places[2], Batch.NoOp, brief, Decided: 1),
        ];

        void Record(IWireMessage message)
        {
            var sent = message is ObjectState one ? [one] : (message as BulkStates)?.States ?? [];
            sent.ToList().ForEach(state => states[state.Place.Object] = state);
            var proposals = (message as Accepts)?.Proposals ?? [];
            proposals.ToList().ForEach(proposal => proposed[proposal.Place.Object] = proposal);
        }
    }
}
