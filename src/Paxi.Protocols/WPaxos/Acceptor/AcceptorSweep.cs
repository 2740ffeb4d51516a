using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;

namespace Paxi.Protocols.WPaxos.Acceptor;

/// <summary>The acceptor's part in a sweep, which SweepMessages.cs describes.</summary>
internal sealed class AcceptorSweep(ReplicaContext context, AcceptorTable table)
{
    public FrozenKeys Frozen { get; } = new(context);

    public void OnQuery(DeadKeysQuery query)
    {
        var keys = new List<DeadKey>();
        var end = query.Wanted == DeadKeyAge.None || table.UndecidedRowBytes == 0 ? 0 : table.Objects;
        for (var index = 0; index < end; index++)
        {
            if (table.RowAt(index).Last == 0)
            {
                keys.Add(new DeadKey(table.KeyAt(index), 0, ObjectRows.Bytes + table.KeyAt(index).Length));
            }
        }

        TellLearner(query with { Unwritten = new DeadKeysKnown(table.UndecidedRowBytes, keys) });
    }

    public void OnFreeze(Freeze freeze)
    {
        freeze = freeze with
        {
            Candidates =
            [
                .. freeze.Candidates.Where(log => table.Find(log.Key).Last <= log.Last)
                    .Select(log => log with { Truncated = table.Find(log.Key).Truncated }),
            ],
            Tying = freeze.Candidates.Count == 0 ? [] : table.TyingVotes(),
        };
        Frozen.Apply(freeze);
        TellLearner(freeze);
    }

    public void KeepRows()
    {
        if (KeptTables.AreWanted(context, Frozen))
        {
            KeptTables.Keep(context, WPaxosRoles.Acceptor, table, Frozen);
        }
    }

    /// <summary>Fills the table with the checkpoints and ballots of the last epoch, if they were kept.</summary>
    public bool TryResumeRows()
    {
        var checkpoints = KeptTables.Take<IEnumerable<Place>>(context, KeptTables.Checkpoints)?.Table;
        if (KeptTables.Take<AcceptorTable>(context, WPaxosRoles.Acceptor) is not var (old, erased)
            || checkpoints is null)
        {
            return false;
        }

        foreach (var place in checkpoints.Where(place => !erased.Contains(place.Object)))
        {
            table.Restore(place);
        }

        for (var index = 0; index < old.Objects; index++)
        {
            if (old.RowAt(index) is { Ballot.IsZero: false } before && !erased.Contains(old.KeyAt(index)))
            {
                ref var row = ref table.Row(old.KeyAt(index));
                if (before.IsPromised && before.Ballot >= row.Ballot)
                {
                    row.Promise(before.Ballot);
                }
                else if (before.Ballot > row.Ballot)
                {
                    row.See(before.Ballot);
                }
            }
        }

        return true;
    }

    private void TellLearner(object message) => context.Role(WPaxosRoles.Learner).Tell(message, ActorRefs.NoSender);
}
