using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;

namespace Paxi.Protocols.WPaxos.Acceptor;

/// <summary>The acceptor's part in a sweep, which SweepMessages.cs describes.</summary>
internal sealed class AcceptorSweep(ReplicaContext context, AcceptorTable table, GrantedLeases? leases)
{
    /// <summary>A key that has had only promises for fewer queries is probably being created.</summary>
    private const int MinAge = 4;

    /// <summary>The sync role has one chunk of each voter in progress.</summary>
    private readonly SortedDictionary<long, Adopt> _deferred = [];

    public FrozenKeys Frozen { get; } = new(context);

    /// <summary>An absent voter's vote for a later slot of a frozen key would outlast the erasure.</summary>
    public bool TryDefer(Adopt adopt)
    {
        var isFrozen = adopt.Objects.Any(holding => holding.Votes.Count > 0 && Frozen.Contains(holding.Object));
        if (isFrozen)
        {
            _deferred[adopt.Token] = adopt;
        }

        return isFrozen;
    }

    public void OnQuery(DeadKeysQuery query)
    {
        table.Clock++;
        var keys = query.Select(table.Undecided)
            .Where(pair => table.Clock - pair.Value > MinAge && table.Find(pair.Key).Last == 0)
            .Select(static pair => new DeadKey(pair.Key, 0, ObjectRows.Bytes + pair.Key.Length))
            .Take(DeadKeysKnown.MaxKeys + 1).ToList();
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
            LeasesEndAt = freeze.Candidates.Count == 0 ? default : leases?.EndStreams(freeze.Absent) ?? default,
        };
        Frozen.Apply(freeze);
        TellLearner(freeze);
        foreach (var adopt in _deferred.Values)
        {
            context.Role(WPaxosRoles.Acceptor).Tell(adopt, ActorRefs.NoSender);
        }

        _deferred.Clear();
    }

    private void TellLearner(object message) => context.Role(WPaxosRoles.Learner).Tell(message, ActorRefs.NoSender);
}
